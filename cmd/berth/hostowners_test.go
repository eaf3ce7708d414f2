//go:build linux

package main

import (
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// TestHost_Owners installs over the real owners of resolv.conf, each in namespaces of its own.
func TestHost_Owners(t *testing.T) {
	t.Parallel()
	bus := []string{"dbus-daemon", "dbus-system-bus-common"}
	for owner, packages := range map[string][]string{
		"resolvconf":     {"resolvconf"},
		"openresolv":     {"openresolv"},
		"resolved":       append([]string{"systemd-resolved", "systemd", "libnss-resolve"}, bus...),
		"networkmanager": append([]string{"network-manager"}, bus...),
	} {
		t.Run(owner, func(t *testing.T) {
			t.Parallel()
			runInNamespace(t, packages, "BERTH_TEST_OWNER="+owner)
		})
	}
}

// owner is TestHost_InNamespace for one of them.
func (b *hostBench) owner(t *testing.T, owner, script string) {
	cmd := exec.Command("sh", "-ec", script)
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	testutil.NoError(t, cmd.Run())
	testutil.Eventually(t, 20*time.Second, 100*time.Millisecond, func() error {
		out, err := exec.Command("getent", "ahosts", "example.com").Output()
		if err == nil && !strings.HasPrefix(string(out), "192.0.2.7") {
			err = errors.New(string(out))
		}
		return err
	})
	before := b.picture(t)
	mode := owner
	if owner == "openresolv" {
		mode = "resolvconf"
	}
	b.host(t, 0, "install --yes", "mode "+mode, "getaddrinfo web: 10.1.2.3", "getaddrinfo example.com.: 192.0.2.7")
	b.resolves(t, "web", "10.1.2.3")
	b.host(t, 0, "doctor", "[ok  ] upstreams from /var/lib/berth/host-upstreams.conf: 10.99.0.53\n")
	if mode == "resolvconf" {
		b.listsOnlyBerth(t)
	}
	b.kill(&b.agent)
	b.host(t, 0, "uninstall", "Uninstalled, mode "+mode)
	testutil.Eventually(t, 5*time.Second, 50*time.Millisecond, func() error {
		if now := b.picture(t); now != before {
			return errors.New(now)
		}
		return nil
	})
	b.resolves(t, "example.com", "192.0.2.7")
	if left := b.sh("find /etc /lib/resolvconf /var/lib/berth -name '*berth*' -not -path '/var/lib/berth' 2>/dev/null || true"); strings.TrimSpace(left) != "" {
		t.Errorf("left behind: %s", left)
	}
	if owner == "resolved" {
		b.startAgent()
		t.Run("routing domains", b.routingDomains)
		t.Run("several links match", b.severalLinks)
		t.Run("search last", b.searchLast)
		t.Run("DNSSEC", b.dnssec)
		t.Run("installed by a release", b.installedByRelease)
	}
}

// listsOnlyBerth upgrades the installation as under systemd, to see what resolvconf makes of it. test/hosts has the real unit.
func (b *hostBench) listsOnlyBerth(t *testing.T) {
	const servers = "grep ^nameserver /etc/resolv.conf"
	testutil.Equal(t, b.sh(servers), "nameserver 127.0.0.1\nnameserver 10.99.0.53\n")
	b.write("/usr/local/bin/systemctl", `#!/bin/sh
		case $1 in
		show) printf 'ActiveState=active\nExecStart={ path=%s ; }\n' `+b.berth+` ;;
		restart) touch /var/lib/berth/standby.json; mkdir -p /run/berth-standby /run/berth-watch ;;
		esac`)
	b.sh("chmod +x /usr/local/bin/systemctl; mkdir -p /run/systemd/system")
	b.host(t, 0, "install --yes", "Installed")
	testutil.Equal(t, b.sh(servers), "nameserver 127.0.0.1\nnameserver 169.254.53.1\n")
	b.host(t, 0, "install --yes", "nothing needs repair")
	b.sh("berth resolve -dns-addr=169.254.53.1:53 example.com A")
}

// picture is resolv.conf: a link's target and what it says.
func (b *hostBench) picture(t *testing.T) string {
	t.Helper()
	data, err := os.ReadFile("/etc/resolv.conf")
	testutil.NoError(t, err)
	target, _ := os.Readlink("/etc/resolv.conf")
	return target + "\n" + string(data)
}
