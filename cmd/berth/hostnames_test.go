//go:build linux

package main

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

const localConf = "search corp.local\nnameserver 10.99.0.53\n"

// prints waits until the output of a shell command contains want.
func (b *hostBench) prints(t *testing.T, line, want string) {
	t.Helper()
	testutil.Eventually(t, 30*time.Second, 250*time.Millisecond, func() error { // each try starts programs
		if out, _ := exec.Command("sh", "-c", line).CombinedOutput(); !strings.Contains(string(out), want) {
			return fmt.Errorf("%s: %q, want %q", line, out, want)
		}
		return nil
	})
}

// serve runs another dnsmasq, which denies all names but those in args, until the test ends.
func (b *hostBench) serve(t *testing.T, ip string, args ...string) {
	b.sh("ip addr replace " + ip + "/32 dev lo")
	cmd := b.start(append([]string{"dnsmasq", "--no-daemon", "--no-resolv", "--no-hosts", "--local=/#/",
		"--bind-interfaces", "--listen-address=" + ip, "--address=/example.com/192.0.2.7"}, args...)...)
	t.Cleanup(func() { b.kill(&cmd) })
	b.prints(t, "berth resolve -dns-addr="+ip+":53 example.com A", "192.0.2.7")
}

// install installs until the test ends.
func (b *hostBench) install(t *testing.T, args string, want ...string) {
	t.Helper()
	t.Cleanup(func() { b.host(t, 0, "uninstall") })
	b.host(t, 0, "install --yes "+args, want...)
}

func (b *hostBench) restartAgent(config string) {
	b.kill(&b.agent)
	b.config = config
	b.startAgent()
}

func (b *hostBench) siteNames(t *testing.T) {
	b.write("/etc/resolv.conf", localConf)
	t.Cleanup(func() { b.write("/etc/resolv.conf", corporateConf) })
	const lookUp = "getent hosts wiki wiki.corp.local nas 10.7.0.1 metadata.google.internal || true"
	before := b.sh(lookUp)
	testutil.Equal(t, strings.Count(before, "\n"), 5)
	b.install(t, "--no-fallback")
	testutil.Equal(t, b.sh(lookUp), before)

	b.restartAgent("dns_config: {bogus_priv: true, domain_needed: true}\n")
	defer b.restartAgent("")
	testutil.Equal(t, b.sh("getent hosts nas 10.7.0.1 || true"), "")
}

// lostName: the agent's recursor knows public names only.
func (b *hostBench) lostName(t *testing.T) {
	b.serve(t, "10.99.0.60")
	b.write("/etc/resolv.conf", localConf)
	b.restartAgent("recursors: [10.99.0.60]\n")
	defer b.restartAgent("")
	defer b.write("/etc/resolv.conf", corporateConf)
	b.host(t, 1, "install --yes --compare nas", "everything is as before",
		"resolved [10.99.0.53 (ns.corp.example) metadata.google.internal. (169.254.7.7) "+
			"nas (10.7.0.3) search domain corp.local ns.corp.example (10.99.0.53)] before")
	b.file(t, "/etc/resolv.conf", localConf)
}

func (b *hostBench) replacesDnsmasq(t *testing.T) {
	const dnsmasq = "dnsmasq --no-resolv --bind-interfaces -a 127.0.0.1 -a ::1 -u root -x /run/dm.pid"
	stopDnsmasq := func() {
		b.sh("kill $(cat /run/dm.pid)")
		b.prints(t, "ss -Hlntu src 127.0.0.1:53 | wc -l", "0")
	}
	start := func(config string) {
		b.write("/tmp/dm.yaml", "registrator: {enabled: false}\nrecursors: [10.99.0.53]\n"+config)
		b.agent = b.start(b.berth, "agent", "-server", "-bootstrap-expect=1", "-bind=127.0.0.1",
			"-data-dir=/tmp/dm-data", "-config-file=/tmp/dm.yaml")
		b.prints(t, "berth resolve -dns-addr=127.0.0.1:8600 example.com A", "192.0.2.7")
	}
	comparesNothing := func() {
		out := b.sh("berth host install --yes --compare nas")
		if strings.Contains(out, "169.254.7.7") || !strings.Contains(out, "] resolves: nas") {
			t.Errorf("berth was compared with itself:\n%s", out)
		}
	}
	b.restartAgent("recursors: [10.99.0.53]\n")
	b.write("/etc/resolv.conf", "nameserver 127.0.0.1\n")
	defer b.write("/etc/resolv.conf", corporateConf)
	comparesNothing()
	b.host(t, 0, "uninstall")

	b.kill(&b.agent)
	b.sh(dnsmasq)
	start("")
	stopDnsmasq()
	b.host(t, 1, "install --yes --compare printer.corp.example",
		"printer.corp.example does not resolve", "start the former program")
	comparesNothing()
	b.host(t, 0, "uninstall", "nothing answers at [127.0.0.1:53", "start the former program")
	b.sh(dnsmasq)
	stopDnsmasq()

	b.kill(&b.agent)
	start("addresses: {dns: 127.0.0.1}\n")
	b.host(t, 1, "install --yes", "add 127.0.0.1 to addresses.dns, set ports.dns: 53")
}
