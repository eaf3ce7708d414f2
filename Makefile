# `make demo` shows the product and `make test` runs its tests. Both set the machine up first
# (scripts/setup.sh). `make help` lists the common targets.

VERSION     ?= $(shell cat internal/version/VERSION)
# The go command finds the commit by itself in a clone, but not in a worktree.
COMMIT      ?= $(shell test -e .git && git rev-parse --short=8 HEAD 2>/dev/null)
BINARY      := bin/berth
LDFLAGS     := -s -w -X main.version=$(VERSION) -X berth/internal/version.commit=$(COMMIT)
GO          ?= go

# Tests are compiled as the binary is, so that no package is compiled twice.
# The linker drops debug information, and not making it saves a tenth of the compiler's time.
COMPILE := -trimpath -gcflags=all=-dwarf=false
export CGO_ENABLED := 0
export GOFLAGS := $(filter-out $(COMPILE),$(shell $(GO) env GOFLAGS 2>/dev/null)) $(COMPILE)

##@ Build

build: ## the static binary bin/berth
	$(GO) build -ldflags '$(LDFLAGS)' -o $(BINARY) ./cmd/berth

version: ## print the version and the commit of a build
	@echo $(VERSION) $(COMMIT)

clean: ## remove bin, build and dist
	rm -rf bin build dist

COMMON := build demo install test lint fetch race e2e fault hosts docs browser
help: ## the common targets
	@for target in $(COMMON); do $(MAKE) -s help-all | grep "^  $$target "; done
	@printf '\n%s\n' 'Test one package with `go test -short ./DIRECTORY`. `make help-all` lists every target.'

help-all: ## every target
	@awk '/^##@ / {printf "\n%s\n", substr($$0, 5)} \
		/^[a-z0-9-]+:.*## / {split($$0, parts, "## "); sub(/:.*/, ""); printf "  %-17s %s\n", $$0, parts[2]}' $(MAKEFILE_LIST)

##@ Demos

setup:
	@scripts/setup.sh

demo: setup build ## a labelled container becomes a name, step by step
	@scripts/demo/demo.sh

example-image: ## the tutorials' web server, as the image berth-webapp and as dist/berth-webapp.tar
	@mkdir -p '$(or $(DIST),dist)'
	scripts/demo/webapp.sh
	docker save berth-webapp >'$(or $(DIST),dist)/berth-webapp.tar'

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

include test/test.mk packaging/packaging.mk test/bench/bench.mk

# No target is a file.
.PHONY: $(shell sed -n "s/^\([a-z0-9-]*\):.*/\1/p" $(MAKEFILE_LIST))
