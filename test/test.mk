CPUS       := $(shell nproc 2>/dev/null || getconf _NPROCESSORS_ONLN)
# How many tests run at once where they wait more than they compute.
WAITERS    := $(shell echo $$((2 * $(CPUS))))
# Only a suite that hangs may reach this limit: beside another one, it can take three times as long as alone.
# The few suites that run for longer pass their own.
TIMEOUT    := -timeout 30m
# Vet is left to `make lint`. internal/testkit/suites sets JSON.
GOTEST      = $(GO) test $(JSON) -vet off -count=1 $(TIMEOUT)
SUITES      = MAKE='$(MAKE_COMMAND)' $(GO) run ./internal/testkit/suites
# `make test` fetches for its suites, and then turns this off so that they do not wait for the network again.
BERTH_FETCH ?= scripts/test/fetch.sh
# Single-threaded compilers that collect less garbage take a tenth less CPU time.
PRECOMPILE  = GOGC=400 GOMAXPROCS=1 $(GO) list -p $(CPUS) -test -export
TAGS       := e2e,fault,hosts,releases,churn
STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
ERRCHECK   := github.com/kisielk/errcheck@v1.30.0
LINTERS    := $(CURDIR)/bin/lint

# In CI, a test that lacks root or an engine fails instead of being skipped.
ifeq ($(CI),true)
export BERTH_REQUIRE_DOCKER := 1
endif

# A test leaves CI only by calling testutil.Long. Patterns of names divide a package between two suites of CI, or are
# shortcuts, and internal/testkit/suites tests that no name falls between them.

##@ Tests (test/DESIGN.md)

test: ## unit and e2e-quick; skips and lists what needs root or Docker, unless CI=true
	@scripts/setup.sh --optional curl iproute2 iptables gpg gpg-agent
	@$(MAKE) -s -j2 test-packages test-compiled
	@BERTH_FETCH=true $(SUITES) unit e2e-quick

# The first of these two waits for the network, the second for the CPUs.
test-packages:
	@$(BERTH_FETCH) engine dnsmasq

test-compiled:
	@echo '==> compiling'
	@$(PRECOMPILE) -tags e2e ./... >/dev/null # compilers would disturb clusters under test
	@$(MAKE) -s build

# .ci/run is these three in order: test-static, test, test-system.
test-static: ## lint, darwin and go-api
	@scripts/setup.sh --optional curl iproute2 iptables gpg gpg-agent
	@$(MAKE) -s -j2 test-packages test-compiled
	@$(SUITES) lint darwin go-api

# race keeps all CPUs busy, and demos and journey count requests that are late, so each runs alone. Of the others the
# longest start first, so that all lanes end together.
test-system: test-tools ## the suites that CI runs after test; needs root on Debian or Ubuntu
	@BERTH_REQUIRE_DOCKER=1 $(SUITES) race then demos then journey \
		then e2e-short fault-short docs browser releases-short schedule host-dns portable install-test hosts-short compat-short

# The packages' tests share dist and build/stage. Those after them keep all CPUs busy.
test-long: test-tools ## the suites with their long tests, and those that CI leaves out; needs root on Debian or Ubuntu
	@BERTH_REQUIRE_DOCKER=1 SOAK=3m $(SUITES) -keep-going \
		hosts e2e fault churn journey-clients releases compat engine-oldest image-multistage \
		then docs-long then dist-test then deb-test then ansible-test then engine-newest then arm then race-long then fuzz then soak

test-tools: build
	@scripts/setup.sh curl iproute2 iptables chromium debootstrap gcc libc6-dev musl-tools strace
	@for tag in fault hosts releases; do $(PRECOMPILE) -tags $$tag ./test/$$tag >/dev/null || exit; done
	@$(filter-out -test,$(PRECOMPILE)) -tags portable ./cmd/berth >/dev/null # a test of e2e builds it

test-all: ## every test: test-static, test, test-system and test-long
	@for stage in test-static test test-system test-long; do $(MAKE) --no-print-directory $$stage || exit; done

check: test-all

fetch: ## the Debian packages that tests run, for a plain `go test`; each target here fetches its own
	@BERTH_REQUIRE_DOCKER=1 $(BERTH_FETCH) host-dns e2e docs

# Most tests wait more than they compute. The longest packages start first, so that none is left to wait alone.
# They hardly use a CPU, so one more runs beside them.
LONGEST := ./cmd/berth ./registrator ./httpapi ./store/consensus ./store/gossip ./store ./internal/testkit/dockertest \
	./dnsproxy ./registrator/registry ./store/fsm ./daemon ./test/sim ./cmd/berth/internal/hostinit
HOST_DNS := ^TestHost_(Namespace|Owners|Containers)$$
unit: ## the tests of all packages, except those of host-dns
	@$(BERTH_FETCH) engine dnsmasq
	$(GOTEST) -p $$(($(WAITERS) + 1)) -parallel 4 -skip '$(HOST_DNS)' $(LONGEST) ./...

host-dns: ## `berth host install` with real resolvers, network managers and dockerd, each in namespaces
	@$(BERTH_FETCH) host-dns
	$(GOTEST) -parallel $(WAITERS) -run '$(HOST_DNS)' ./cmd/berth

e2e: build ## the binary with real Docker engines, DNS clients and databases
	@$(BERTH_FETCH) e2e
	$(GOTEST) -tags e2e -timeout 60m -parallel $(WAITERS) ./test/e2e

QUICK := TestContainer_|TestServer_|TestAgent_|TestHistory_|TestLimits_At
e2e-quick: build ## of e2e, containers' life cycle, crashes and limits; the manual's links and examples
	@$(BERTH_FETCH) engine
	$(GOTEST) -tags e2e -parallel $(CPUS) -short -run '$(QUICK)|TestPages_' -skip TestPages_EveryCommand \
		./test/e2e ./test/docs

# A test of init or recover waits for a minute or two, and its agents use about a tenth of a CPU meanwhile.
E2E_PARALLEL ?= 12
e2e-short: build ## e2e without e2e-quick and the long tests
	@$(BERTH_FETCH) engine
	$(GOTEST) -tags e2e -parallel $(E2E_PARALLEL) -short -skip '$(QUICK)' ./test/e2e

# The tests of the other packages take Linux for granted, or are too long to run twice.
PORTABLE := ./dnsproxy/... ./test/portable ./cmd/berth/internal/proctree ./agent/journal \
	./internal/dropin/dnsmasq ./internal/host/sockets
ifeq ($(shell uname -s),Darwin)
# These need /proc, an interface named lo, or another loopback address than 127.0.0.1.
PORTABLE_SKIP := TestDrops_|^TestOwn|TestHolder_|TestListenTCP_PortInUse|TestNew_Errors|TestServer_OptionalAddr
PORTABLE_SKIP := $(PORTABLE_SKIP)|TestForwarder_(AskedAtTwoAddresses|AsksFromTheGivenAddress|IgnoresOtherSenders)
endif
PORTABLE_SOURCE = $(sort $(dir $(shell find . -path ./build -prune -o -name '*_portable.go' -print)))
portable: ## the code for macOS, which the build tag portable selects on Linux
	$(GO) build -tags portable -ldflags '$(LDFLAGS)' -o bin/portable/berth ./cmd/berth
	BERTH_BIN='$(CURDIR)/bin/portable/berth' $(GOTEST) -tags portable -p $(WAITERS) -parallel 8 \
		-short -skip '$(PORTABLE_SKIP)' $(PORTABLE)
	$(GOTEST) -tags portable -run TestPortable_ ./daemon/options

test-macos: build portable ## what a Mac can run; needs neither root nor Docker

# Vet has each imported package compiled. Nothing runs that code, so it is not optimized.
darwin: ## cross-compiles and vets the source and its tests for macOS
	GOOS=darwin GOARCH=arm64 GOGC=400 scripts/test/vet-module.sh . -gcflags='all=-N -l -dwarf=false'

# The packages that parse, encode and store, where the size of a word matters.
ARM := . ./agent/journal ./dnsproxy/wire ./dnsproxy/internal/... ./httpapi/internal/... ./registrator/labels \
	./registrator/internal/... $(addprefix ./store/,archive command consensus fsm radix replica state transport) \
	$(addprefix ./internal/,acl/... choice config datadir/... dropin/consulsnap join/... limits/... problems/... text/...)
# qemu-user starts no process in a new namespace, so the tests that need one are skipped even in CI.
arm: ## the short tests of the parsers and the storage for arm64 and armv7, under qemu-user
	@scripts/test/debroot.sh --fetch build/debroot/qemu qemu-user
	for target in arm64:aarch64 arm:arm; do \
		CI=false LD_LIBRARY_PATH=$$(cat build/debroot/qemu/.libs) GOARCH=$${target%:*} GOARM=7 $(GOTEST) -short \
			-exec "'$(CURDIR)/build/debroot/qemu/usr/bin/qemu-$${target#*:}'" $(ARM) || exit; \
	done

engine-oldest: build ## containers' life cycle on Docker 20.10
	@BERTH_TEST_ENGINE=bookworm $(BERTH_FETCH) engine
	BERTH_TEST_ENGINE=bookworm BERTH_REQUIRE_DOCKER=1 $(GOTEST) -tags e2e \
		-run 'TestContainer_|TestEngine_|TestNetworks_' -skip Storm ./test/e2e

engine-newest: build ## unit, host-dns, e2e and docs on the Docker and Compose of Debian unstable
	BERTH_TEST_ENGINE=unstable BERTH_REQUIRE_DOCKER=1 $(SUITES) docs-long then e2e unit host-dns

browser: build ## the web UI in Chromium, with real agents and containers
	@scripts/setup.sh chromium curl
	@$(BERTH_FETCH) browser
	cd test/browser && BERTH_REQUIRE_DOCKER=1 $(GOTEST) .

DEMOS := TestStacks_|TestCompose_Up
docs: DOCS_ARGS = -short -skip '$(DEMOS)'
docs: ## every command of the manual, except the recipes
demos: DOCS_ARGS = -short -run '$(DEMOS)'
demos: ## the Compose demo, and the proxies' recipes under load
docs-long: ## docs and demos, with the demos in which a datacenter or a database fails
docs demos docs-long: build
	@scripts/setup.sh curl iproute2 iptables
	@$(BERTH_FETCH) docs
	BERTH_REQUIRE_DOCKER=1 $(GOTEST) -tags e2e -parallel 2 $(DOCS_ARGS) ./test/docs

FAULT_DURATION ?= 1m
fault: build ## every promised failure on real processes, and schedule; BERTH_SEED=N repeats a schedule
	@BERTH_NO_DOCKER=1 scripts/setup.sh iproute2 iptables strace
	@$(BERTH_FETCH) engine
	BERTH_FLIPS=300 $(GOTEST) -run Flip ./store/consensus
	BERTH_REQUIRE_FAULT=1 BERTH_REQUIRE_DOCKER=1 BERTH_FAULT_DURATION=$(FAULT_DURATION) \
		$(GOTEST) -tags fault -parallel $(WAITERS) $(FAULT_ARGS) ./test/fault

fault-short: FAULT_ARGS = -short -skip TestSchedule
fault-short: fault ## fault without schedule and the long tests

schedule: build ## of fault, the fixed seeds that cover every kind of step
	@BERTH_NO_DOCKER=1 scripts/setup.sh iproute2 iptables strace
	BERTH_REQUIRE_FAULT=1 $(GOTEST) -tags fault -run TestSchedule ./test/fault

churn: ## containers, checks, sessions and names come and go; heap, goroutines and files must stay level
	GOGC=400 $(GOTEST) -tags churn -cpu 1 -v -run TestChurn $(CHURN_ARGS) ./daemon

soak: ## fresh seeds: soak-sim, soak-properties, then soak-processes
	@for part in sim properties processes; do $(MAKE) --no-print-directory soak-$$part || exit; done

FRESH_SEED = $$(shuf -i 1000-999999999 -n 1)
SEEDS ?= 500
soak-sim: ## SEEDS=500 random schedules on simulated clusters; BERTH_SEED=N repeats one
	@first=$(FRESH_SEED); export BERTH_SEED=$${BERTH_SEED:-$$first-$$((first + $(SEEDS) - 1))}; \
		echo "BERTH_SEED=$$BERTH_SEED"; $(GOTEST) -timeout 3h -run TestSchedule ./test/sim

PROPERTIES = $(sort $(dir $(shell grep -rlF --include='*_test.go' --exclude-dir=test --exclude-dir=build testutil.Rand .)))
soak-properties: ## the packages whose tests have random input, with fresh seeds
	BERTH_SEED=$${BERTH_SEED:-fresh} $(GOTEST) $(PROPERTIES)

SOAK ?= 60m
soak-processes: build ## random failures of real processes under load, for SOAK=60m
	@BERTH_NO_DOCKER=1 scripts/setup.sh iproute2 iptables strace
	BERTH_SEED=$${BERTH_SEED:-$(FRESH_SEED)} BERTH_REQUIRE_FAULT=1 BERTH_FAULT_DURATION=$(SOAK) \
		$(GOTEST) -tags fault -timeout 90m -v -run TestSchedule ./test/fault

# libpam-systemd is for firewalld: debootstrap does not resolve virtual packages.
NEIGHBOURS := iputils-ping,ufw,nftables,firewalld,libpam-systemd,systemd-resolved
hosts-image:
	@scripts/setup.sh debootstrap gcc libc6-dev musl-tools
	@scripts/test/debian-image.sh host docker.io,iptables,haproxy,dnsmasq-base,curl,$(NEIGHBOURS) >/dev/null

hosts: hosts-image ## the tutorials, requests by name, firewalls and the unit, on hosts with systemd; HOSTS_ARGS=-clients joins clients
	@BERTH_REQUIRE_DOCKER=1 scripts/test/fetch.sh hosts
	$(GOTEST) -tags hosts ./internal/testkit/lab
	$(GOTEST) -tags hosts -timeout 120m -parallel 3 -v ./test/hosts $(HOSTS_ARGS)

JOURNEY := TestThreeHosts
journey: HOSTS_ARGS = -short -run $(JOURNEY)
journey: hosts ## of hosts, the tutorials with an upgrade, crashes, a reboot and a restore

journey-clients: HOSTS_ARGS = -run $(JOURNEY) -clients
journey-clients: hosts ## journey with clients instead of further servers

resolver-test: HOSTS_ARGS = -run TestResolver_
resolver-test: hosts ## of hosts, what a host and its containers resolve before and after `berth init`

resolver-writers: HOSTS_ARGS = -run 'TestWriters_|TestOwnAddress_'
resolver-writers: hosts ## of hosts, the resolver on Debian 13 beside its network managers, resolvconf and a stand-in for Tailscale

hosts-short: HOSTS_ARGS = -short -skip $(JOURNEY)
hosts-short: hosts ## hosts without journey and the long tests

go-api: RELEASES_ARGS = -run TestGoAPI
go-api: releases ## of releases, the exported Go names

releases-short: RELEASES_ARGS = -short -skip TestGoAPI
releases-short: releases ## releases without go-api, and with fewer of the older ones

releases: ## the data, interfaces and upgrades of earlier releases, built from the git history
	@$(GO) -C test/releases/tools mod download
	$(GOTEST) -tags releases $(RELEASES_ARGS) ./test/releases

# The packages with goroutines, servers, timers or locks. The tests of fsm are slow and sequential.
RACE = $(filter-out ./internal/arch ./internal/testkit/dockertest ./internal/testkit/suites ./store/fsm,$(sort $(patsubst %/,./%,$(dir $(shell \
	grep -rlE --include='*.go' --exclude-dir=testdata '^\s*go |\.Go\b|httptest\.|testcluster\.|AfterFunc|sync\.|atomic\.' \
	registrator store agent dnsproxy httpapi internal daemon cmd/berth))))) ./test/sim
# These take longest under the race detector, and the daemon's simulations run the same agents and stores.
RACE_LONG := ./cmd/berth ./cmd/berth/internal/hostinit ./store ./test/sim
RACE_QUICK = $(filter-out $(RACE_LONG),$(RACE))
# These are slow and sequential, and run in `make unit`.
RACE_SKIP := ^TestSchedule$$|Unpack_LeavesMemory|Check_TakesWhatCommandsLeave|EveryReachableState|^TestMistakenRecovery$$
# Many packages sleep for most of their time, so one more runs than there are CPUs.
RACETEST = CGO_ENABLED=1 GORACE='atexit_sleep_ms=0 suppressions="$(CURDIR)/test/race.supp"' \
	$(GOTEST) -race -p $$(($(CPUS) + 1)) -parallel 4
# With two processors, the timers of a simulation can crash the race detector (go.dev/issue/78156). It needs only one to find
# unordered accesses. RACE_DIRECT keeps them all, since its sockets are read directly only with several.
RACE_SINGLE := -exec 'env GOMAXPROCS=1'
RACE_DIRECT := ./dnsproxy ./dnsproxy/forward ./dnsproxy/socket
race-tools:
	@BERTH_NO_DOCKER=1 scripts/setup.sh gcc libc6-dev
	@$(BERTH_FETCH) host-dns
	@CGO_ENABLED=1 $(PRECOMPILE) -race $(RACE_QUICK) >/dev/null

race: race-tools ## the components and the daemon under the race detector
	$(RACETEST) $(RACE_SINGLE) -short -skip '$(RACE_SKIP)' $(filter-out $(RACE_DIRECT),$(RACE_QUICK))
	$(RACETEST) -skip '$(RACE_SKIP)' $(RACE_DIRECT)

race-long: race-tools ## race with the CLI, whole stores, and the long tests
	$(RACETEST) $(RACE_SINGLE) -skip '$(RACE_SKIP)' $(filter-out $(RACE_DIRECT),$(RACE))

compat: build ## third-party Consul clients against the binary
	test/compat/run.sh $(TIMEOUT) $(or $(JSON),-v)

compat-short: build ## of compat, the official Go client, without the long tests
	cd test/compat && $(GOTEST) -parallel $(WAITERS) -short .

image-multistage: ## the Dockerfiles with the classic builder, and the target dist with BuildKit
	@scripts/test/image-multistage.sh

lint: lint-new lint-workflows ## gofmt, vet, staticcheck, errcheck, shellcheck, actionlint, eslint, tsc and the import rules
	@bad=$$(gofmt -l .); test -z "$$bad" || { echo "not formatted: $$bad" >&2; exit 1; }
	scripts/test/vet-module.sh . -tags $(TAGS)
	scripts/test/vet-module.sh test/browser
	scripts/test/vet-module.sh packaging/pack
	GOGC=200 '$(LINTERS)/staticcheck' -tags $(TAGS) ./...
	GOGC=200 '$(LINTERS)/staticcheck' -tags portable -tests=false $(PORTABLE_SOURCE)
	$(GO) test -vet off ./internal/arch
	git ls-files --cached --others --exclude-standard '*.sh' | grep -vxFf .ci/shellcheck-exempt | xargs shellcheck
	scripts/test/lint-js.sh

lint-new: ## of lint, the checks that cover only new files
	@BERTH_NO_DOCKER=1 scripts/setup.sh shellcheck
	@for linter in $(STATICCHECK) $(ERRCHECK); do GOBIN='$(LINTERS)' $(GO) install $$linter || exit; done
	GOGC=200 scripts/test/lint-new.sh '$(LINTERS)/staticcheck' '$(LINTERS)/errcheck' $(TAGS)

FUZZ ?= 30s
fuzz: ## each fuzz target for FUZZ=30s
	@scripts/test/fuzz.sh $(FUZZ)
