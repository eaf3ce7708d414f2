# Two commands do everything: `make demo` shows the product, `make test` runs its tests.
# Both set the machine up first (scripts/setup.sh).

VERSION     ?= $(shell cat internal/version/VERSION)
# The go command finds the commit by itself in a clone, but not in a worktree.
COMMIT      ?= $(shell test -e .git && git rev-parse --short=8 HEAD 2>/dev/null)
BINARY      := bin/berth
LDFLAGS     := -s -w -X main.version=$(VERSION) -X berth/internal/version.commit=$(COMMIT)
GO          ?= go
STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
# The two that are left out have no goroutines, and are slow under the race detector.
RACE         = $(filter-out berth/internal/arch berth/registrator/labels, \
	$(shell $(GO) list ./registrator/... ./store/... ./agent/... ./dnsproxy/... ./httpapi/... ./internal/...))

# Tests are compiled as the binary is, so that no package is compiled twice. They leave vet to `make lint`.
# The linker drops debug information, and not making it saves a tenth of the compiler's time.
COMPILE := -trimpath -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out $(COMPILE),$(shell $(GO) env GOFLAGS 2>/dev/null)) $(COMPILE)

# No target is a file.
.PHONY: $(shell sed -n "s/^\([a-z0-9-]*\):.*/\1/p" Makefile)

build: ## static binary in bin/berth
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BINARY) ./cmd/berth

version: ## the version and the commit of a build
	@echo $(VERSION) $(COMMIT)

setup:
	@scripts/setup.sh

demo: setup build ## a labelled container becomes a name, step by step
	@scripts/demo/demo.sh

demo-dc: ## two datacenters in containers, with failures, explained
	@scripts/setup.sh docker-compose curl
	@$(MAKE) -s build
	@scripts/demo/demo-dc.sh

demo-haproxy: ## HAProxy's backends by DNS, scaled under load
	@scripts/setup.sh docker-compose curl
	@$(MAKE) -s build
	@scripts/demo/demo-proxy.sh haproxy

demo-nginx: ## nginx's backends by DNS, scaled under load
	@scripts/setup.sh docker-compose curl
	@$(MAKE) -s build
	@scripts/demo/demo-proxy.sh nginx

demo-caddy: ## Caddy's backends by DNS, scaled under load
	@scripts/setup.sh docker-compose curl
	@$(MAKE) -s build
	@scripts/demo/demo-proxy.sh caddy

demo-traefik: ## one Traefik for the containers of two hosts, scaled under load
	@scripts/setup.sh docker-compose curl
	@$(MAKE) -s build
	@scripts/demo/demo-proxy.sh traefik

demo-mysql: ## a name that follows the writable database, with the primary killed
	@scripts/setup.sh docker-compose curl
	@$(MAKE) -s build
	@scripts/demo/demo-mysql.sh

test: ## the main suites, with real Docker
	@scripts/setup.sh curl iproute2 iptables chromium
	@$(MAKE) -s build
	@for tag in unit e2e fault releases; do $(GO) list -test -export -tags $$tag ./... >/dev/null; done # compilers would disturb clusters under test
	@BERTH_REQUIRE_DOCKER=1 FAULT_ARGS='-skip TestSchedule' scripts/test/beside.sh e2e docs fault unit engine-oldest browser releases

e2e: build ## the binary with real Docker engines, DNS clients and databases
	$(GO) test -vet off -tags e2e -timeout 25m -count=1 -parallel 4 ./test/e2e

engine-oldest: build ## the main job on Docker 20.10
	BERTH_TEST_ENGINE=bookworm BERTH_REQUIRE_DOCKER=1 $(GO) test -vet off -tags e2e -timeout 10m -count=1 \
		-run 'TestContainer_|TestEngine_|TestNetworks_' -skip Storm ./test/e2e

engine-newest: build ## the tests with containers on the Docker and Compose of Debian unstable; not in CI
	BERTH_TEST_ENGINE=unstable BERTH_REQUIRE_DOCKER=1 scripts/test/beside.sh docs e2e unit

browser: build ## the web interface in Chromium, with real agents and containers
	@scripts/setup.sh chromium
	cd test/browser && $(GO) vet . && BERTH_REQUIRE_DOCKER=1 $(GO) test -vet off -timeout 10m -count=1 .

docs: build ## every command of the pages for users, and the demonstrations
	@scripts/setup.sh curl iproute2 iptables
	BERTH_REQUIRE_DOCKER=1 $(GO) test -vet off -tags e2e -timeout 25m -count=1 -parallel 2 ./test/docs

# One schedule again: make fault BERTH_SEED=1234
FAULT_DURATION ?= 1m
fault: build ## every promised failure on real processes in network namespaces, then random ones; needs root
	@BERTH_NO_DOCKER=1 scripts/setup.sh iproute2 iptables
	BERTH_FLIPS=300 $(GO) test -vet off -count=1 -run Flip ./store/consensus
	BERTH_REQUIRE_FAULT=1 BERTH_REQUIRE_DOCKER=1 BERTH_FAULT_DURATION=$(FAULT_DURATION) $(GO) test -vet off -tags fault -timeout 30m -count=1 -parallel 64 $(FAULT_ARGS) ./test/fault

SOAK ?= 60m
soak: build ## an hour of random failures under load, judged
	@BERTH_NO_DOCKER=1 scripts/setup.sh iproute2 iptables
	BERTH_REQUIRE_FAULT=1 BERTH_FAULT_DURATION=$(SOAK) $(GO) test -vet off -tags fault -timeout 90m -count=1 -v -run TestSchedule ./test/fault

hosts-image:
	@scripts/setup.sh debootstrap
	@scripts/test/debian-image.sh host docker.io,iptables,haproxy,dnsmasq-base >/dev/null

hosts: hosts-image ## three hosts with systemd, the package and an engine each, from init to restore; needs root
	$(GO) test -vet off -tags hosts -timeout 20m -count=1 -v ./test/hosts $(HOSTS_ARGS)

releases: ## the data, interfaces and upgrades of earlier releases, built from the git history
	$(GO) test -vet off -tags releases -timeout 15m -count=1 ./test/releases

unit: ## tests without Docker
	$(GO) test -vet off -timeout 10m -parallel 4 ./...

# The skipped tests run in `make unit`. For the first, raft 1.8.0 reads a peer's ID without its lock (updateLastAppended)
# while an address change writes the same ID, and Go cannot suppress a single report. The others are slow and sequential.
RACE_SKIP := AllServersRestartWithNewAddresses|Unpack_LeavesMemory|Check_TakesWhatCommandsLeave
race: ## the race detector on everything that has goroutines
	CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(GO) test -race -vet off -timeout 15m -parallel 4 -skip '$(RACE_SKIP)' $(RACE)

compat: build ## other people's Consul clients against the binary
	test/compat/run.sh -v

ahead: ## compiles what race, compat and lint need
	@test/compat/run.sh prepare
	@CGO_ENABLED=1 $(GO) list -race -test -export $(RACE) >/dev/null
	@$(GO) run $(STATICCHECK) -version >/dev/null

lint: ## formatting, vet, static analysis, import rules
	@bad=$$(gofmt -l .); test -z "$$bad" || { echo "not formatted: $$bad" >&2; exit 1; }
	$(GO) vet -tags e2e,fault,hosts,releases ./...
	$(GO) run $(STATICCHECK) -tags e2e,fault,hosts,releases ./...
	$(GO) test -vet off ./internal/arch
	@BERTH_NO_DOCKER=1 scripts/setup.sh shellcheck
	git ls-files '*.sh' | grep -vxFf .ci/shellcheck-exempt | xargs shellcheck
	scripts/test/lint-js.sh

bench-latency: build ## container start to name, stop to gone, on real containers
	$(GO) test -vet off -tags e2e -run '^$$' -bench 'Container|RemoveAtOnce' -benchtime 1x -v ./test/e2e

bench-cluster: build ## forming, fail-over, writes of three servers, changes to clients, DNS meanwhile
	@BERTH_NO_DOCKER=1 scripts/setup.sh iproute2 iptables
	BERTH_REQUIRE_FAULT=1 BERTH_FIGURES=1 $(GO) test -vet off -tags fault -timeout 15m -count=1 -v -run 'TestFigure|ThreeServersForm|LeaderKilled|AllServersGone' ./test/fault

# More agents, and an older binary beside this one: make bench-scale AGENTS=200 BASELINE=/path/to/berth
AGENTS ?= 100
bench-scale: build ## up to 1,000 simulated hosts and the law for 5,000; then 100 real agents with gossip, ACLs, containers and the web UI
	@scripts/setup.sh iproute2 iptables chromium
	BERTH_REQUIRE_FAULT=1 BERTH_REQUIRE_DOCKER=1 BERTH_FIGURES=1 BERTH_AGENTS=$(AGENTS) BERTH_BASELINE=$(abspath $(BASELINE)) \
		$(GO) test -vet off -tags fault -timeout 30m -count=1 -v -run 'TestScale|TestAgents' ./test/fault

bench-dns: build ## DNS next to dnsmasq, unbound and a responder that does nothing; BASELINE is an older binary
	@BERTH_NO_DOCKER=1 scripts/setup.sh dnsmasq-base iproute2
	@test/bench/dns/bench.sh

bench-ui: build ## the web interface with 10,000 instances: time to the first picture, frames, memory
	@BERTH_NO_DOCKER=1 scripts/setup.sh chromium
	cd test/browser && $(GO) test -run '^$$' -bench . -benchtime 3x

bench-api: build ## HTTP API of a durable server next to net/http without any work but the disk; reads with a token; waiting queries; checks
	@BERTH_NO_DOCKER=1 scripts/setup.sh curl
	@test/bench/api/bench.sh
	@test/bench/api/bench.sh tokens
	@test/bench/api/bench.sh -blocked 10000 | tail -n 1
	@test/bench/api/bench.sh -checks 2000 | tail -n 1

bench-rest: build ## processor time and memory of agents that have nothing to do, next to gossip alone
	@test/bench/rest/bench.sh

bench-growth: build ## CPU and peak memory at the usual size and at ten times; BASELINE=older-berth compares, GROWTH_ARGS='-only kv' filters
	@$(GO) run ./test/bench/growth -baseline '$(BASELINE)' $(GROWTH_ARGS) $(BINARY)

fuzz: ## each fuzz target for 30 seconds
	@scripts/test/fuzz.sh 30s

check: lint test race compat ## what CI runs

image-multistage: ## the Dockerfile as it is, with a stand-in for the golang image
	@scripts/test/image-multistage.sh

include packaging/packaging.mk

clean:
	rm -rf bin build dist
