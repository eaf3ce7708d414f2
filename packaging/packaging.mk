# Installation, packages and images: docs/install.md. The scripts read these variables, which make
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
	@packaging/install.sh uninstall

dist: ## tar.gz, deb and rpm for amd64, arm64 and armv7 (or ARCH), with SHA256SUMS, in dist/
	@$(PACKAGING) scripts/packaging/dist.sh dist

deb: ## dist/berth_VERSION_ARCH.deb
	@$(PACKAGING) scripts/packaging/dist.sh deb

image: ## the images `berth` and `berth-dropin` from the local toolchain
	@VERSION=$(VERSION) scripts/packaging/image.sh berth
	@VERSION=$(VERSION) scripts/packaging/image.sh berth-dropin dropin

deb-test: deb ## install, service, upgrade, remove and purge under systemd
	@scripts/setup.sh debootstrap
	@scripts/test/deb-test.sh

ansible-test: build deb ## the Ansible role against four hosts
	@scripts/setup.sh debootstrap ansible
	@scripts/test/ansible-test.sh

install-test: hosts-image ## docs/install.md on a host with systemd: deb, rpm, tarball and source
	@scripts/test/debroot.sh --fetch build/debroot/rpm rpm rpm-common
	$(GOTEST) -tags hosts -timeout 20m -run TestInstall ./test/install $(INSTALL_ARGS)

dist-test: ## the files of `make dist`: contents, reproducibility, arm agents under qemu-user
	@scripts/test/debroot.sh --fetch build/debroot/rpm rpm rpm-common
	@scripts/test/debroot.sh --fetch build/debroot/qemu qemu-user
	$(GOTEST) -tags hosts -timeout 20m -run TestDist ./test/install $(INSTALL_ARGS)
