package doctor

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/install"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// trouble is what the agent with these addresses finds.
func trouble(b *hosttest.Bench, listening ...string) (text string) {
	for _, f := range Findings(b.Host, listening) {
		text += fmt.Sprintf("%s: %s\n", f.Kind, f)
	}
	return text
}

func TestFindings(t *testing.T) {
	b := hosttest.New(t)
	own, other := b.DNS.Addr.String(), "127.0.0.1:8600"
	testutil.Equal(t, trouble(b, other), "")
	testutil.NoError(t, installYes(b, install.Options{}))
	testutil.Equal(t, trouble(b, other, own), "")
	testutil.Equal(t, trouble(b, fmt.Sprint("[::]:", b.Port)), "")
	hosttest.Contains(t, trouble(b, other), "queries go to "+own+", where berth does not listen")

	b.Write(hostdns.ResolvConfPath, b.Read(hostdns.ResolvConfPath)+"options ndots:2\n")
	b.Write(hostdns.UpstreamsFile, "nameserver 10.7.7.7\n") // a new lease
	testutil.Equal(t, trouble(b, own), "")
	b.Write(hostdns.ResolvConfPath, b.Read(hostdns.ResolvConfPath)+"nameserver 10.8.8.8\n")
	hosttest.Contains(t, trouble(b, own), "host-settings: /etc/resolv.conf names 10.8.8.8", "On that host: berth host install")
	testutil.Equal(t, UsesAgent(b.Host, []string{own}), true)
	for _, text := range []string{hosttest.Corporate, "", "nameserver 10.9.9.9\nnameserver 127.0.0.1\n"} {
		b.Write(hostdns.ResolvConfPath, text)
		hosttest.Contains(t, trouble(b, own), "host-dns: ", "berth (127.0.0.1)")
		testutil.Equal(t, UsesAgent(b.Host, []string{own}), false)
	}
}

func TestFindings_OnlyForContainers(t *testing.T) {
	b := hosttest.New(t)
	hosttest.OnBridge(b)
	testutil.NoError(t, installYes(b, install.Options{Mode: hostdns.Docker}))
	testutil.Equal(t, trouble(b, b.DNS.Addr.String()), "")
	hosttest.Contains(t, trouble(b), "where berth does not listen")
	b.Addrs = func() []hostdns.Address { return nil }
	testutil.Equal(t, trouble(b), "")
}

func TestFindings_AnAgentInAContainerCannotTell(t *testing.T) {
	b := hosttest.New(t)
	testutil.NoError(t, installYes(b, install.Options{}))
	b.Write(hostdns.ResolvConfPath, "nameserver 127.0.0.11\n")
	b.Write("/.dockerenv", "")
	const record = "/dev/a /var/lib/berth ext4 rw 0 0\n"
	b.Write("/proc/self/mounts", record)
	hosttest.Contains(t, trouble(b), "does not name berth")
	b.Write("/proc/self/mounts", record+"/dev/a /etc/resolv.conf ext4 rw 0 0\n")
	testutil.Equal(t, trouble(b), "")
}

const apiPort = 8500

// asAgent makes process 42 the owner of the fake server's port and of apiPort, and process 43 another agent.
func asAgent(b *hosttest.Bench) {
	b.Write("/proc/net/udp", hosttest.ProcNet(fmt.Sprintf("0100007F:%04X 07 11", b.Port)))
	b.Write("/proc/net/tcp", hosttest.ProcNet(fmt.Sprintf("0100007F:%04X 0A 12", apiPort), fmt.Sprintf("0100007F:%04X 0A 13", apiPort+1)))
	b.Process(42, "berth", 11, 12)
	b.Process(43, "berth", 13)
}

// TestDiagnose has what `berth doctor` lists: the agent's report and the command's findings together.
func TestDiagnose(t *testing.T) {
	edit := func(name, from, to string) func(*hosttest.Bench) {
		return func(b *hosttest.Bench) { b.Write(name, strings.Replace(b.Read(name), from, to, 1)) }
	}
	upstreamsDie := func(b *hosttest.Bench) {
		b.Write(hostdns.UpstreamsFile, "nameserver 127.0.0.9\n")
		b.DNS.Set(func(f *hosttest.FakeDNS) { delete(f.Names, "example.com"); f.Unknown = dnsmessage.RCodeServerFailure })
	}
	for name, c := range map[string]struct {
		o      install.Options
		change func(*hosttest.Bench)
		kind   problems.Kind // of the only problem
		says   string
	}{
		"healthy":       {},
		"--no-docker":   {o: install.Options{NoDocker: true}},
		"--search none": {o: install.Options{Search: hostdns.None}},
		"without root":  {change: func(b *hosttest.Bench) { b.UID = func() int { return 1000 } }},
		"uninstalled":   {change: func(b *hosttest.Bench) { testutil.NoError(b.T, install.Uninstall(b.T.Context(), b.Host, false, false)) }},
		"--no-docker, with other servers": {o: install.Options{NoDocker: true},
			change: func(b *hosttest.Bench) { b.Write(hostdns.DaemonJSON, `{"dns": ["10.9.9.9"], "dns-opts": ["ndots:2"]}`) }},
		"another key in daemon.json": {change: edit(hostdns.DaemonJSON, "{", `{"debug": true,`)},

		"another server in daemon.json": {change: edit(hostdns.DaemonJSON, "127.0.0.1", "10.9.9.9"),
			kind: problems.KindHostSettings, says: "changed since, in dns"},
		"resolv.conf replaced": {change: func(b *hosttest.Bench) { b.Write(hostdns.ResolvConfPath, "nameserver 10.8.8.8\n") },
			kind: problems.KindHostDNS, says: "not among berth's upstreams | On that host: berth host install$"},
		"the resolver has moved": {change: edit(hostdns.ResolvConfPath, "10.9.9.9", "10.8.8.8"),
			kind: problems.KindHostSettings, says: "10.8.8.8, which is not among berth's upstreams | On that host: berth host install$"},
		"nsswitch": {change: func(b *hosttest.Bench) { b.Write("/etc/nsswitch.conf", "hosts: files\n") },
			kind: problems.KindHostDNS, says: "has no dns"},
		"dead upstreams": {change: upstreamsDie,
			kind: problems.KindUpstreamsDown, says: "none of berth's upstreams responds: 127.0.0.9"},
		"dead upstreams, and never a way out": {o: install.Options{TestName: "nowhere.example"}, change: upstreamsDie,
			kind: problems.KindUpstreamsDown, says: "none of berth's upstreams responds: 127.0.0.9"},
		"an upstream without a way out": {o: install.Options{TestName: "nowhere.example"}, change: func(b *hosttest.Bench) {
			upstreamsDie(b)
			b.Recursors = func(context.Context) []string { return []string{"127.0.0.9", fmt.Sprint("127.0.0.1#", b.Port)} }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b := hosttest.New(t)
			hosttest.OnBridge(b)
			asAgent(b)
			testutil.NoError(t, installYes(b, c.o))
			if c.change != nil {
				c.change(b)
			}
			testutil.Equal(t, len(Diagnose(t.Context(), b.Host, apiPort+1)), 0)

			var report problems.Report
			report.Add("a", Findings(b.Host, []string{b.DNS.Addr.String()}))
			list := problems.WithLocal(report.Problems, "", "a", Diagnose(t.Context(), b.Host, apiPort), time.Now())
			if c.kind == "" {
				testutil.Equal(t, list, []problems.Problem(nil))
				return
			}
			if len(list) != 1 || list[0].Kind != c.kind {
				t.Fatalf("want one problem of kind %s, got %+v", c.kind, list)
			}
			hosttest.Contains(t, list[0].Why+" | "+list[0].Remedy+"$", c.says)
			printed, _ := Run(t.Context(), b.Host, install.Options{})
			if i := slices.IndexFunc(printed, func(f Finding) bool {
				return f.Level == "fail" && !strings.Contains(list[0].Why, f.Text)
			}); i >= 0 {
				t.Errorf("only the host's doctor says %q", printed[i].Text)
			}
		})
	}
}
