//go:build hosts

package hosts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/testkit/lab"
	"berth/internal/testkit/testrelease"
	"berth/internal/testkit/testutil"
)

// lookupLoop resolves a new outside name 20 times a second. It appends a line to the file $1 for each: "ok", or the error.
const lookupLoop = `
import itertools, socket, sys, time
with open(sys.argv[1], "a", buffering=1) as log:
    for i in itertools.count():
        try:
            socket.getaddrinfo("n%d.example.com." % i, 80, socket.AF_INET)
            log.write("ok\n")
        except OSError as e:
            log.write("%s %s\n" % (time.strftime("%T"), e))
        time.sleep(0.05)
`

const (
	inGlibc = inContainer + "glibc "
	// servfail succeeds if the lookup of a service fails for now, rather than for good.
	servfail  = `python3 -c 'import socket; socket.getaddrinfo("consul.service.consul", 80, socket.AF_INET)' 2>&1 | grep 'Temporary failure'`
	agentPID  = "$(systemctl show --value -p MainPID berth)"
	typo      = "echo 'log_levle: debug' >/etc/berth/typo.yaml; "
	port53    = "ss -Hlntup sport = :53"
	bothWork  = "getent hosts consul; getent hosts example.com; " + inGlibc + "sh -ec 'getent hosts consul; getent hosts example.com'"
	outsideOK = "getent hosts example.com; " + inGlibc + "getent hosts example.com"
)

// noLookupFails runs a step under the lookups of the host and of a container.
func noLookupFails(t *testing.T, h *lab.Host, step string, run func()) {
	t.Helper()
	const logs = "/shared/host.log /shared/container.log"
	goOn := func() {
		h.Sh("wc -l " + logs + " >counts")
		h.Await(`for f in ` + logs + `; do [ $(wc -l <$f) -gt $(($(awk -v f=$f '$2 == f {print $1}' counts) + 3)) ]; done`)
	}
	h.Sh("truncate -s 0 " + logs)
	goOn()
	run()
	goOn()
	if failed := h.Sh("grep -vx ok " + logs + " | head"); failed != "" {
		t.Errorf("%s:\n%s", step, failed)
	}
}

// TestStandby takes the agent away in every way, and the package too. Outside names must resolve throughout.
func TestStandby(t *testing.T) {
	testutil.Long(t)
	l := lab.New(t)
	h := l.NewHost(1)
	l.BuildPackage()
	l.ShareCompose()
	old := filepath.Join(l.Shared, "old")
	// 0.3.0 has no standby, so a rollback to it must leave the unit inactive.
	lab.Must(t, "make", "-s", "-C", testrelease.Source(t, testrelease.Fourth), "deb", "GO="+testrelease.Compiler(t),
		"VERSION=0.3.0", "DIST="+old, "GZIP_LEVEL=0")
	testutil.NoError(t, os.WriteFile(filepath.Join(l.Shared, "lookups.py"), []byte(lookupLoop), 0o644))
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := h.Try("journalctl --no-pager -n 60 -u berth-standby; cat /etc/resolv.conf; " + port53)
			testutil.AttachLog(t, "standby", out)
		}
	})
	h.Install("echo search corp.example >>/etc/resolv.conf")
	const footprint = "cat /etc/resolv.conf /etc/docker/daemon.json 2>&1 || true; ip -o address show dev lo | cut -d' ' -f7; ip route | cut -d' ' -f1-2; " +
		"find /etc/systemd/system -type f"
	before := h.Sh(footprint)
	h.KeepRunning("lookups", "/usr/bin/python3 /shared/lookups.py /shared/host.log")
	h.Sh("berth init -yes")
	testutil.Equal(t, h.Sh("grep ^nameserver /etc/resolv.conf"), "nameserver 127.0.0.1\nnameserver 169.254.53.1")
	h.KeepRunningInContainer("lookups", "python3 /shared/lookups.py /shared/container.log")
	h.Await("berth doctor")
	testutil.Equal(t, h.Sh("journalctl -o cat _SYSTEMD_UNIT=berth-standby.service"), "")

	noLookupFails(t, h, "stop", func() {
		h.Sh("systemctl stop berth; " + servfail + "; " + inGlibc + servfail)
		h.Sh("systemctl start berth; " + bothWork)
	})
	noLookupFails(t, h, "corruption", func() {
		h.Sh("systemctl stop berth; cd /var/lib/berth; truncate -s 0 host-dns.json host-upstreams.conf; systemctl start berth; " + bothWork)
		h.Sh("berth host install -yes | grep ^Installed")
	})
	noLookupFails(t, h, "restarts", func() {
		h.Sh("systemctl restart berth; getent hosts consul; kill -KILL " + agentPID + "; getent hosts consul")
		h.Sh("systemctl restart berth-standby; berth host install -yes | grep 'nothing needs repair'")
	})
	noLookupFails(t, h, "another port", func() {
		h.Sh("echo 'ports: {dns: 8600}' >/etc/berth/port.yaml; systemctl restart berth; " + servfail)
		h.Sh("rm /etc/berth/port.yaml; systemctl restart berth; " + bothWork)
	})
	noLookupFails(t, h, "typo", func() {
		h.Sh(typo + "if systemctl reload berth; then exit 1; fi; " + bothWork)
		h.Sh("berth status | grep 'typo.yaml:1.*log_levle'")
		h.Sh("systemctl restart berth || true; " + servfail + "; berth status 2>&1 | grep 'typo.yaml:1.*log_levle'")
	})
	h.Reboot()
	h.Sh(outsideOK + "; " + servfail + "; rm /etc/berth/typo.yaml")
	h.Await(bothWork + "; systemctl reload berth")

	noLookupFails(t, h, "freezes", func() {
		pid := h.Sh("echo " + agentPID)
		h.Sh("kill -STOP " + pid + "; getent hosts example.com; kill -CONT " + pid)
		h.Await(bothWork)
		testutil.Equal(t, h.Sh("echo "+agentPID), pid)
		h.Sh("kill -STOP " + pid)
		h.Await("[ " + agentPID + " != " + pid + " ]; " + bothWork)
	})
	noLookupFails(t, h, "failed upgrade", func() {
		h.Sh(`printf '#!/bin/sh\nexit 1\n' >/usr/bin/berth.new; chmod +x /usr/bin/berth.new; mv /usr/bin/berth.new /usr/bin/berth
			systemctl restart --no-block berth`)
		h.Await(servfail)
		standby := h.Sh("systemctl show --value -p MainPID berth-standby")
		h.Sh("dpkg -i --no-triggers /shared/berth_*.deb")
		h.Await("systemctl show --value -p MainPID berth-standby | grep -vxe 0 -e " + standby + "; " + bothWork)
	})

	h.Sh("dpkg -i --no-triggers --force-confold /shared/old/berth_*.deb")
	h.Await("systemctl is-active berth-standby | grep -x inactive")
	h.Await(bothWork)
	h.Reboot()
	h.Await(bothWork)
	testutil.Equal(t, h.Sh("systemctl list-units --failed --no-legend 'berth*'"), "")
	h.Sh("dpkg -i --no-triggers /shared/berth_*.deb")
	h.Await(bothWork + "; berth doctor; test $(" + port53 + " src 127.0.0.1 | grep -o '\"berth\",pid=[0-9]*' | sort -u | wc -l) = 2")

	// An edit must not keep the purge from restoring the host's server.
	h.Sh("docker rm -f lookups; echo 'options ndots:1' >>/etc/resolv.conf; apt-get purge -y berth; " + outsideOK)
	testutil.Equal(t, h.Sh(port53), "")
	h.Sh("sed -i /ndots/d /etc/resolv.conf; rm /etc/systemd/system/lookups.service")
	testutil.Equal(t, h.Sh(footprint), strings.TrimSpace(before))
}
