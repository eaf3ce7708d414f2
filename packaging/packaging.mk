# Installation, packages and images: docs/reference/packages.md. The scripts read these variables, which make
# passes on from its command line: PREFIX, DESTDIR, SERVICE, ARCH, HOMEPAGE, DIST, GZIP_LEVEL.

##@ Install and package (docs/install.md)

# `sudo make install` compiles nothing, so a plain `make` prepares all that it needs.
.DEFAULT_GOAL := all

PACKAGING = VERSION='$(VERSION)' COMMIT='$(COMMIT)' GO='$(GO)'

all: build ## bin/berth, and the other files that `make install` needs
	@$(PACKAGING) scripts/packaging/dist.sh stage

install: ## install below PREFIX (/usr/local) and DESTDIR; as root, also start the service
	@$(PACKAGING) scripts/packaging/install.sh

uninstall: ## remove what install has added; configuration and data stay
	@scripts/packaging/install.sh uninstall

dist: ## tar.gz, deb and rpm for amd64, arm64 and armv7, and tar.gz for macOS (or ARCH), with SHA256SUMS, in dist/
	@$(PACKAGING) scripts/packaging/dist.sh dist

deb: ## dist/berth_VERSION_ARCH.deb
	@$(PACKAGING) scripts/packaging/dist.sh deb

image: ## the images `berth` and `berth-dropin` from the local toolchain
	@VERSION=$(VERSION) scripts/packaging/image.sh berth
	@VERSION=$(VERSION) scripts/packaging/image.sh berth-dropin dropin

deb-test: deb ## install, service, upgrade, remove and purge under systemd
	@scripts/setup.sh debootstrap
	@scripts/test/deb-test.sh

ansible-test: build deb ## the Ansible role on five hosts: a new cluster, and one of 0.3.0
	@scripts/setup.sh debootstrap ansible
	@scripts/test/ansible-test.sh

install-test: hosts-image ## docs/install.md on a host with systemd: deb, rpm, tarball and source
	@scripts/test/debroot.sh --fetch build/debroot/rpm rpm rpm-common
	$(GOTEST) -tags hosts -short ./test/install $(INSTALL_ARGS)

dist-test: hosts-image ## install-test, and the files of `make dist`: contents, reproducibility, arm agents under qemu-user
	@scripts/test/debroot.sh --fetch build/debroot/rpm rpm rpm-common
	@scripts/test/debroot.sh --fetch build/debroot/qemu qemu-user
	$(GOTEST) -tags hosts ./test/install $(INSTALL_ARGS)

##@ Publish (test/DESIGN.md)

ACTIONLINT  := github.com/rhysd/actionlint/cmd/actionlint@v1.7.12
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.11.0

lint-workflows: ## of lint, actionlint on .github/workflows
	@GOBIN='$(LINTERS)' $(GO) install $(ACTIONLINT)
	'$(LINTERS)/actionlint' .github/workflows/*.yml

# With -format json, govulncheck fails only if it cannot scan. A pipe would hide that.
vulncheck: ## known vulnerabilities that berth's code reaches, except those in .ci/vulncheck-exempt; needs Go's online database
	@GOBIN='$(LINTERS)' $(GO) install $(GOVULNCHECK)
	@mkdir -p build
	'$(LINTERS)/govulncheck' -format json $(VULNCHECK_ARGS) ./... >build/vulncheck.json
	@$(GO) run ./internal/testkit/vulncheck .ci/vulncheck-exempt <build/vulncheck.json

tag-matches:
	@test "$$TAG" = 'v$(VERSION)' || { echo "berth: TAG is '$$TAG', but this is v$(VERSION): see internal/version/VERSION" >&2; exit 1; }

publish-packages: tag-matches dist ## the files of dist as the GitHub release of TAG; needs gh
	gh release create "$$TAG" --verify-tag --title 'berth $(VERSION)' --notes 'See CHANGELOG.md.' \
		$$(awk '{print "$(or $(DIST),dist)/" $$2}' '$(or $(DIST),dist)/SHA256SUMS') '$(or $(DIST),dist)/SHA256SUMS'

# A repository's name may have capitals, and an image's may not.
publish-image: tag-matches ## push IMAGE:VERSION and IMAGE:latest for amd64, arm64 and armv7; needs TAG and buildx
	@: "$${IMAGE:?name the image, with its registry}"
	image=$$(echo "$$IMAGE" | tr A-Z a-z) && \
		docker buildx build --platform linux/amd64,linux/arm64,linux/arm/v7 --push \
		--build-arg VERSION='$(VERSION)' --build-arg COMMIT='$(COMMIT)' -t "$$image:$(VERSION)" -t "$$image:latest" .
