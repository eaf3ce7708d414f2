package hostdns

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// trouble is what the agent with these addresses finds.
func (b *bench) trouble(listening ...string) (text string) {
	for _, f := range b.Findings(listening) {
		text += fmt.Sprintf("%s: %s\n", f.Kind, f)
	}
	return text
}

func TestFindings(t *testing.T) {
	b := newBench(t)
	own, other := b.dns.addr.String(), "127.0.0.1:8600"
	testutil.Equal(t, b.trouble(other), "")
	testutil.NoError(t, b.install(Options{}))
	testutil.Equal(t, b.trouble(other, own), "")
	testutil.Equal(t, b.trouble(fmt.Sprint("[::]:", b.Port)), "")
	contains(t, b.trouble(other), "queries go to "+own+", where berth does not listen")

	b.write(resolvConf, b.read(resolvConf)+"options ndots:2\n")
	b.write(upstreamsFile, "nameserver 10.7.7.7\n") // a new lease
	testutil.Equal(t, b.trouble(own), "")
	b.write(resolvConf, b.read(resolvConf)+"nameserver 10.8.8.8\n")
	contains(t, b.trouble(own), "host-settings: /etc/resolv.conf names 10.8.8.8", "On that host: berth host install")
	testutil.Equal(t, b.UsesAgent([]string{own}), true)
	for _, text := range []string{corporate, "", "nameserver 10.9.9.9\nnameserver 127.0.0.1\n"} {
		b.write(resolvConf, text)
		contains(t, b.trouble(own), "host-dns: ", "berth (127.0.0.1)")
		testutil.Equal(t, b.UsesAgent([]string{own}), false)
	}
}

func TestFindings_OnlyForContainers(t *testing.T) {
	b := newBench(t)
	onBridge(b)
	testutil.NoError(t, b.install(Options{Mode: Docker}))
	testutil.Equal(t, b.trouble(b.dns.addr.String()), "")
	contains(t, b.trouble(), "where berth does not listen")
	b.Addrs = func() []Address { return nil }
	testutil.Equal(t, b.trouble(), "")
}

func TestFindings_AnAgentInAContainerCannotTell(t *testing.T) {
	b := newBench(t)
	testutil.NoError(t, b.install(Options{}))
	b.write(resolvConf, "nameserver 127.0.0.11\n")
	b.write("/.dockerenv", "")
	const record = "/dev/a /var/lib/berth ext4 rw 0 0\n"
	b.write("/proc/self/mounts", record)
	contains(t, b.trouble(), "does not name berth")
	b.write("/proc/self/mounts", record+"/dev/a /etc/resolv.conf ext4 rw 0 0\n")
	testutil.Equal(t, b.trouble(), "")
}

const apiPort = 8500

// asAgent makes process 42 the owner of the fake server's port and of apiPort, and process 43 another agent.
func (b *bench) asAgent() {
	b.write("/proc/net/udp", procNet(fmt.Sprintf("0100007F:%04X 07 11", b.Port)))
	b.write("/proc/net/tcp", procNet(fmt.Sprintf("0100007F:%04X 0A 12", apiPort), fmt.Sprintf("0100007F:%04X 0A 13", apiPort+1)))
	b.process(42, "berth", 11, 12)
	b.process(43, "berth", 13)
}

// TestDiagnose has what `berth doctor` lists: the agent's report and the command's findings together.
func TestDiagnose(t *testing.T) {
	edit := func(name, from, to string) func(*bench) {
		return func(b *bench) { b.write(name, strings.Replace(b.read(name), from, to, 1)) }
	}
	upstreamsDie := func(b *bench) {
		b.write(upstreamsFile, "nameserver 127.0.0.9\n")
		b.dns.set(func(f *fakeDNS) { delete(f.names, "example.com"); f.unknown = dnsmessage.RCodeServerFailure })
	}
	for name, c := range map[string]struct {
		o      Options
		change func(*bench)
		kind   problems.Kind // of the only problem
		says   string
	}{
		"healthy":       {},
		"--no-docker":   {o: Options{NoDocker: true}},
		"--search none": {o: Options{Search: None}},
		"without root":  {change: func(b *bench) { b.UID = func() int { return 1000 } }},
		"uninstalled":   {change: func(b *bench) { testutil.NoError(b.t, b.Uninstall(b.t.Context(), false, false)) }},
		"--no-docker, with other servers": {o: Options{NoDocker: true},
			change: func(b *bench) { b.write(daemonJSON, `{"dns": ["10.9.9.9"], "dns-opts": ["ndots:2"]}`) }},
		"another key in daemon.json": {change: edit(daemonJSON, "{", `{"debug": true,`)},

		"another server in daemon.json": {change: edit(daemonJSON, "127.0.0.1", "10.9.9.9"),
			kind: problems.KindHostSettings, says: "changed since, in dns"},
		"resolv.conf replaced": {change: func(b *bench) { b.write(resolvConf, "nameserver 10.8.8.8\n") },
			kind: problems.KindHostDNS, says: "not among berth's upstreams | On that host: berth host install$"},
		"the resolver has moved": {change: edit(resolvConf, "10.9.9.9", "10.8.8.8"),
			kind: problems.KindHostSettings, says: "10.8.8.8, which is not among berth's upstreams | On that host: berth host install$"},
		"nsswitch": {change: func(b *bench) { b.write("/etc/nsswitch.conf", "hosts: files\n") },
			kind: problems.KindHostDNS, says: "has no dns"},
		"dead upstreams": {change: upstreamsDie,
			kind: problems.KindUpstreamsDown, says: "none of berth's upstreams responds: 127.0.0.9"},
		"dead upstreams, and never a way out": {o: Options{TestName: "nowhere.example"}, change: upstreamsDie,
			kind: problems.KindUpstreamsDown, says: "none of berth's upstreams responds: 127.0.0.9"},
		"an upstream without a way out": {o: Options{TestName: "nowhere.example"}, change: func(b *bench) {
			upstreamsDie(b)
			b.Recursors = func(context.Context) []string { return []string{"127.0.0.9", fmt.Sprint("127.0.0.1#", b.Port)} }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			onBridge(b)
			b.asAgent()
			testutil.NoError(t, b.install(c.o))
			if c.change != nil {
				c.change(b)
			}
			testutil.Equal(t, len(b.Diagnose(t.Context(), apiPort+1)), 0)

			var report problems.Report
			report.Add("a", b.Findings([]string{b.dns.addr.String()}))
			list := problems.WithLocal(report.Problems, "", "a", b.Diagnose(t.Context(), apiPort), time.Now())
			if c.kind == "" {
				testutil.Equal(t, list, []problems.Problem(nil))
				return
			}
			if len(list) != 1 || list[0].Kind != c.kind {
				t.Fatalf("want one problem of kind %s, got %+v", c.kind, list)
			}
			contains(t, list[0].Why+" | "+list[0].Remedy+"$", c.says)
			printed, _ := b.Doctor(t.Context(), Options{})
			if i := slices.IndexFunc(printed, func(f Finding) bool {
				return f.Level == "fail" && !strings.Contains(list[0].Why, f.Text)
			}); i >= 0 {
				t.Errorf("only the host's doctor says %q", printed[i].Text)
			}
		})
	}
}
