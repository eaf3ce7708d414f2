##@ Benchmarks (docs/reference/speed.md)

bench-latency: build ## container start to name, stop to gone, on real containers
	@$(BERTH_FETCH) engine
	$(GO) test -vet off -tags e2e -run '^$$' -bench 'Container|RemoveAtOnce' -benchtime 1x -v ./test/e2e

bench-cluster: build ## bootstrap, failover, and replicated writes
	@BERTH_NO_DOCKER=1 scripts/setup.sh iproute2 iptables
	BERTH_REQUIRE_FAULT=1 BERTH_FIGURES=1 $(GO) test -vet off -tags fault -timeout 15m -count=1 -v -run TestFigure ./test/fault

# More agents, and an older binary beside this one: make bench-scale AGENTS=200 BASELINE=/path/to/berth
# Only the ratios of an idle client's costs: make bench-scale BASELINE=/path/to/berth SCALE_TESTS=BesideBaseline
HOSTS       ?= 3000
AGENTS      ?= 100
SCALE_TESTS ?= TestScale|TestAgents
bench-scale: build ## up to HOSTS=3000 simulated hosts, then AGENTS=100 real agents
	@scripts/setup.sh iproute2 iptables chromium
	@$(BERTH_FETCH) engine
	BERTH_REQUIRE_FAULT=1 BERTH_REQUIRE_DOCKER=1 BERTH_FIGURES=1 \
		BERTH_HOSTS=$(HOSTS) BERTH_AGENTS=$(AGENTS) BERTH_BASELINE=$(abspath $(BASELINE)) \
		$(GO) test -vet off -tags fault -timeout 45m -count=1 -v -run '$(SCALE_TESTS)' ./test/fault

bench-dns: build ## DNS beside dnsmasq, unbound and a no-op server
	@BERTH_NO_DOCKER=1 scripts/setup.sh dnsmasq-base iproute2
	@test/bench/dns/bench.sh

bench-ui: build ## the web UI with 10,000 instances
	@BERTH_NO_DOCKER=1 scripts/setup.sh chromium
	cd test/browser && $(GO) test -run '^$$' -bench . -benchtime 3x

bench-api: build ## the HTTP API in a cluster (CONSUL=/path compares), then of one server
	@BERTH_NO_DOCKER=1 scripts/setup.sh curl
	@test/bench/api/bench.sh cluster
	@test/bench/api/bench.sh cluster -blocked 5000
	@test/bench/api/bench.sh
	@test/bench/api/bench.sh tokens
	@test/bench/api/bench.sh -blocked 10000 | tail -n 1
	@test/bench/api/bench.sh -checks 2000 | tail -n 1

REST ?= 10m
bench-rest: hosts-image ## whole hosts beside the last release (CONSUL=/path adds Consul): REST=10m idle, then with a crash loop
	@scripts/setup.sh e2fsprogs
	@BERTH_REQUIRE_DOCKER=1 $(BERTH_FETCH) hosts
	CONSUL='$(abspath $(CONSUL))' $(GO) test -vet off -tags hosts -timeout 0 -count=1 -v -run TestFigures_Rest ./test/hosts -rest $(REST)

bench-growth: build ## CPU and memory at ten times the size; GROWTH_ARGS='-only kv' filters
	@$(GO) run ./test/bench/growth -baseline '$(BASELINE)' $(GROWTH_ARGS) $(BINARY)
