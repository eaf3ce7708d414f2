package scripts

import (
	"strings"
	"testing"

	"berth/internal/testkit/testutil"
)

func TestMirror(t *testing.T) {
	testutil.Long(t)
	onUbuntu(t, func(t *testing.T, m machine) {
		testutil.Equal(t, m.sh("scripts/test/mirror.sh"), "http://"+debian)

		m.publish("near.example", "trixie", "-u debian", "hello_1")
		m.sh(`echo "deb [signed-by=$PWD/debian.gpg] http://near.example trixie main" >etc/apt/sources.list`)
		testutil.Equal(t, m.sh("scripts/test/mirror.sh"), "http://near.example")
		testutil.Equal(t, m.sh("DEBIAN_MIRROR=http://own.example/ scripts/test/mirror.sh"), "http://own.example")
	})
}

// Ubuntu's copy of the keyring knows only the older one of the keys that sign a suite.
func TestFetch_Engine(t *testing.T) {
	testutil.Long(t)
	onUbuntu(t, func(t *testing.T, m machine) {
		m.write("packages/docker.io/usr/sbin/dockerd", "#!/bin/sh\n")
		m.write("packages/docker-cli/usr/bin/docker", "#!/bin/sh\necho fetched\n")
		m.publish(debian, "trixie", "-u debian -u unknown",
			"docker.io_1", "containerd_1", "docker-cli_1", "docker-compose_1", "docker-buildx_1")
		m.sh("BERTH_REQUIRE_DOCKER=1 scripts/test/fetch.sh engine")
		testutil.Equal(t, m.sh(`"$(scripts/test/engine.sh trixie)/docker"`), "fetched")
	})
}

func TestFetch_UnknownKey(t *testing.T) {
	testutil.Long(t)
	onUbuntu(t, func(t *testing.T, m machine) {
		m.publish(debian, "unstable", "-u unknown", "openresolv_1")
		if _, err := m.try("scripts/test/resolvconf.sh ."); err == nil || !strings.Contains(err.Error(), "is not signed") {
			t.Fatalf("want a refused signature, got: %v", err)
		}
	})
}

func TestDebroot_DroppedPackage(t *testing.T) {
	testutil.Long(t)
	onUbuntu(t, func(t *testing.T, m machine) {
		m.publish(debian, "bookworm", "-u debian", "openresolv_1")
		testutil.Equal(t, m.sh("scripts/test/debroot.sh --fetch root openresolv; cat root/openresolv"), "bookworm 1")
	})
}

func TestDebroot_StaleLists(t *testing.T) {
	testutil.Long(t)
	onUbuntu(t, func(t *testing.T, m machine) {
		m.publish(ubuntu, "noble", "-u ubuntu", "nginx_1")
		m.sh("apt-get update")
		m.publish(ubuntu, "noble", "-u ubuntu", "nginx_1.1")
		testutil.Equal(t, m.sh("scripts/test/debroot.sh --fetch root nginx; cat root/nginx"), "noble 1.1")
	})
}

func TestSetup_PackageNames(t *testing.T) {
	onUbuntu(t, func(t *testing.T, m machine) {
		// As another user than root, the script lists the packages and installs none.
		m.write("bin/id", "#!/bin/sh\necho 1000\n")
		m.write("bin/dpkg-query", "#!/bin/sh\nexit 1\n")
		m.write("bin/docker", "#!/bin/sh\nexit 1\n")
		m.write("os-release", "ID=ubuntu\n")
		const setup = `mount --bind os-release /etc/os-release
			BERTH_NO_DOCKER=1 CHROMIUM=own-chromium scripts/setup.sh --optional chromium docker-compose 2>log
			sed -n 's/^  - //p' log`
		testutil.Equal(t, m.sh(setup), "chromium-browser\ndocker-compose-v2")

		// GitHub's runners have both programs, but neither package.
		m.write("bin/own-chromium", "#!/bin/sh\n")
		m.write("bin/docker", "#!/bin/sh\n")
		testutil.Equal(t, m.sh(setup), "")
	})
}
