//go:build hosts

package hosts

import (
	"fmt"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

const (
	withDhclient = "mkdir -p /etc/dhcp/dhclient-enter-hooks.d; "
	upToDate     = "berth host install -dry-run | tee /dev/stderr | grep 'nothing needs repair'"
	dockerPID    = "systemctl show --value -p MainPID docker"
	hostSettings = "cat /etc/resolv.conf /etc/docker/daemon.json /etc/dhcp/*/zz-berth /etc/systemd/system/berth-*.service 2>&1 || true"
	hasPhase     = `grep -q '^  "phase": "%s"' /var/lib/berth/host-dns.json`
)

// TestReconcile_Upgrade installs the package over a release, and never runs `berth host install`.
func TestReconcile_Upgrade(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	l.BuildPackage()
	releases := map[string]string{}
	for _, commit := range []string{testrelease.Fourth, testrelease.Fifth, testrelease.Sixth, testrelease.Seventh} {
		releases[commit] = "apt-get install -y " + l.BuildRelease(commit) + "; berth init -yes"
	}
	for i, c := range []struct{ name, before string }{
		{"0.3.0", withDhclient + releases[testrelease.Fourth]},
		{"0.4.0", withDhclient + releases[testrelease.Fifth] + "; berth host install -yes -search last"},
		{"0.5.0", fmt.Sprintf(useResolved, l.Address(53), "") + "\n" + releases[testrelease.Sixth]},
		{"0.6.0", withDhclient + releases[testrelease.Seventh]},
	} {
		l.RunHost(i+1, c.name, func(l *lab.Lab, h *lab.Host) {
			h.Sh(c.before)
			h.KeepRunningInContainer("job", "sleep infinity")
			const kept = dockerPID + "; grep ^search /etc/resolv.conf"
			before := h.Sh(kept)
			h.Sh(installPackage + `
				for unit in standby watch; do test /proc/$(systemctl show --value -p MainPID berth-$unit)/exe -ef /usr/bin/berth; done`)
			testutil.Equal(l.T, h.Sh(kept), before)
			h.Sh(upToDate + "; systemctl is-active berth-watch; docker exec job getent hosts consul.service.consul")
			h.Await(`test "$(berth doctor 2>&1 | tee /dev/stderr)" = "No problems."`)
			h.Sh("apt-get purge -y berth >/tmp/out 2>&1; grep -m1 -e ^Warning -e '^  re' /tmp/out | grep 'no DNS until Docker restarts'")
		})
	}
	l.RunHost(7, "failure", func(l *lab.Lab, h *lab.Host) {
		h.Sh(withDhclient + releases[testrelease.Fifth])
		before := h.Sh(hostSettings)
		h.Sh(`d=/run/systemd/system/berth-watch.service.d; mkdir $d; printf '[Service]\nExecStartPre=/bin/sh -c "exit 7"\nRestart=no\n' >$d/x.conf`)
		h.Sh(installPackage + " >/tmp/out 2>&1; cat /tmp/out; grep 'earlier installation stays' /tmp/out")
		testutil.Equal(l.T, h.Sh(hostSettings), before)
		h.Await("berth doctor >/tmp/out 2>&1; grep 'berth host install.*zz-berth' /tmp/out")
	})
	l.RunHost(6, "routes outlast an upgrade, and not a rollback", func(l *lab.Lab, h *lab.Host) {
		h.Sh(fmt.Sprintf(useResolved, l.Address(53), "") + "\n" + installPackage + "; berth init -yes; berth domain add example.org")
		h.Await("resolvectl domain veth-berth | grep example.org")
		const link, watcher = "cat /sys/class/net/veth-berth/ifindex", "systemctl show --value -p MainPID berth-watch"
		index, pid := h.Sh(link), h.Sh(watcher)
		h.Sh("dpkg -i /shared/berth_*.deb")
		h.Await(watcher + " | grep -vxe 0 -e " + pid)
		testutil.Equal(l.T, h.Sh(link), index)
		h.Sh("dpkg -i /shared/" + testrelease.Sixth + "/berth_*.deb")
		h.Await("! " + link)
	})
	l.RunHost(5, "only the program is replaced", func(l *lab.Lab, h *lab.Host) {
		h.Sh(releases[testrelease.Sixth] + "; " + withDhclient + "dpkg -x /shared/berth_*.deb /usr/new; mv /usr/new/usr/bin/berth /usr/bin; systemctl restart berth")
		h.Await(upToDate + "; systemctl is-active berth-watch")
	})
}

// TestReconcile_Interrupted kills commands, and fills the disk.
func TestReconcile_Interrupted(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.Cluster(1, "echo search corp.example >>/etc/resolv.conf")[0]
	before := h.Sh(hostSettings)
	kill := func(command, when string) {
		h.Sh("berth host " + command + " >/tmp/out 2>&1 & until " + when + "; do kill -0 $!; sleep 0.01; done; kill -9 $!")
	}
	for command, when := range map[string]string{
		"install -yes -search last -compare missing.invalid": "grep -q 'corp.example short' /etc/resolv.conf",
		"install -yes -search last -confirm 2":               fmt.Sprintf(hasPhase, "waiting"),
	} {
		kill(command, when)
		h.Await(fmt.Sprintf(hasPhase, "installed"))
		testutil.Equal(t, h.Sh(hostSettings), before)
		h.Await("berth doctor")
	}

	h.Sh(`d=/var/lib/berth-host-dns; cp -a $d /tmp/copy; mount -t tmpfs -o size=1m,mode=755 tmpfs $d; cp -a /tmp/copy/. $d
		cat /dev/zero >$d/fill || true; echo nameserver ` + l.Address(53) + " >/etc/resolv.conf")
	h.Await("journalctl -u berth-watch | grep 'no space left'")
	h.Sh("umount -l /var/lib/berth-host-dns")
	h.Await("getent hosts consul")

	h.Sh(`mkdir /slow; printf '#!/bin/sh\ntouch /tmp/begun; sleep 5\n' >/slow/systemctl; chmod +x /slow/systemctl`)
	h.Env = []string{"PATH=/slow:/usr/sbin:/usr/bin"}
	kill("uninstall", "test -e /tmp/begun")
	h.Env = nil
	h.Await("test ! -e /var/lib/berth/host-dns.json; test ! -e /run/berth-watch; test ! -e /run/berth-standby")
	testutil.Equal(t, h.Sh("cat /etc/resolv.conf"), "nameserver "+l.Address(53))
}
