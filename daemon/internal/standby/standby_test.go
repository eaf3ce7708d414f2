package standby

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/miekg/dns"

	"berth/dnsproxy"
	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/internal/config"
	"berth/internal/datadir"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/host/sdnotify"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

const patience = 30 * time.Second

var quiet = slog.New(slog.DiscardHandler)

// host has a standby, whose rules lead to an upstream that knows the site's names.
type host struct {
	t *testing.T
	Config
	rules Rules
	ended chan struct{}
}

func newHost(t *testing.T) *host {
	t.Parallel()
	dir, err := os.MkdirTemp("", "standby") // the path of a socket has to be short
	testutil.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	upstream := dnstest.NewUpstream(t, "example.com. 60 A 192.0.2.1", "wiki. 60 A 192.0.2.2", "web. 60 A 192.0.2.3",
		"shop.example.com. 60 MX 1 example.com.", "_imap._tcp.shop.example.com. 60 SRV 1 1 143 example.com.")
	c := dnsproxy.Config{Forward: forward.Config{Upstreams: []string{upstream.Addr}}}
	testutil.NoError(t, config.Complete(&c))
	h := &host{t: t, rules: NewRules(c, DnsmasqRules{}), Config: Config{
		Log: quiet, Socket: filepath.Join(dir, "socket"), Rules: datadir.Standby.In(dir),
		Addrs: []string{fmt.Sprint("127.0.0.1:", testutil.FreePort(t))},
	}}
	h.rules.Services, h.rules.Hosts = []string{"my-app", "web"}, []string{"*.apps.example.com.", "shop.example.com."}
	return h
}

func (h *host) startStandby() {
	testutil.NoError(h.t, h.Rules.SaveJSON(h.rules))
	h.ended = make(chan struct{})
	h.t.Cleanup(signal.Start(context.Background(), func(ctx context.Context) {
		defer close(h.ended)
		if err := Run(ctx, h.Config); err != nil {
			h.t.Error(err)
		}
	}))
}

// agent is a server that alone knows the name agent.example.
type agent struct {
	link      *Link
	stopDNS   func()
	stopBeats func()
}

func (h *host) startAgent() *agent {
	a := &agent{link: Open(h.Socket, new(sdnotify.FDStore), quiet)}
	server, err := dnsproxy.New(dnsproxy.Config{
		Logger: quiet, View: h.rules.View, Addrs: h.Addrs, Sockets: a.link, Forward: h.rules.Forward,
		Static: dnsproxy.StaticConfig{Hosts: map[string][]netip.Addr{"agent.example": {netip.MustParseAddr("192.0.2.9")}}},
	})
	testutil.NoError(h.t, err)
	a.stopBeats = signal.Start(context.Background(), a.link.Run)
	a.stopDNS = signal.Start(context.Background(), func(ctx context.Context) { _ = server.Run(ctx) })
	h.t.Cleanup(func() { a.end(false) })
	return a
}

// end closes all that the agent's process would have.
func (a *agent) end(restart bool) {
	a.stopDNS()
	a.stopBeats()
	a.link.Close(restart)
	for _, addr := range a.link.Names() {
		_ = a.link.SocketStore.Remove(addr)
	}
}

// ask sends one query, and returns the rcode or the error.
func (h *host) ask(network, name string) string {
	c := dns.Client{Net: network, Timeout: patience}
	r, _, err := c.Exchange(new(dns.Msg).SetQuestion(name+".", dns.TypeA), h.Addrs[0])
	if err != nil {
		return err.Error()
	}
	return dns.RcodeToString[r.Rcode]
}

func (h *host) await(name, want string) {
	h.t.Helper()
	testutil.Eventually(h.t, patience, 10*time.Millisecond, func() error {
		if got := h.ask("udp", name); got != want {
			return fmt.Errorf("%s: %s, want %s", name, got, want)
		}
		return nil
	})
}

// always checks an outside name, each query once, until stop is called.
func (h *host) always() (stop func()) {
	return signal.Start(context.Background(), func(ctx context.Context) {
		for i := 0; ctx.Err() == nil; i++ {
			if got := h.ask([]string{"udp", "tcp"}[i%2], "example.com"); got != "NOERROR" {
				h.t.Errorf("query %d: %s", i, got)
				return
			}
			time.Sleep(time.Millisecond)
		}
	})
}

func TestStandby_ForwardsOtherTypesBelowADomain(t *testing.T) {
	h := newHost(t)
	h.rules.Domains = []string{"example.com"}
	h.startStandby()
	h.await("shop.example.com", "SERVFAIL")
	for _, x := range []struct{ name, typ, want string }{
		{"shop", "MX", "NOERROR 1"}, {"a.apps", "MX", "NOERROR 0"},
		{"_imap._tcp.shop", "SRV", "NOERROR 1"}, {"_https._tcp.shop", "SRV", "SERVFAIL 0"},
	} {
		r, _, err := (&dns.Client{Timeout: patience}).Exchange(dnstest.Message(x.name+".example.com", x.typ), h.Addrs[0])
		testutil.NoError(t, err)
		testutil.Equal(t, fmt.Sprint(dns.RcodeToString[r.Rcode], " ", len(r.Answer)), x.want)
	}
}

func TestStandby_AnswersWithoutAnAgent(t *testing.T) {
	h := newHost(t)
	h.startStandby()
	h.await("example.com", "NOERROR")
	for name, want := range map[string]string{
		"web.service.consul": "SERVFAIL", "new.service.consul": "SERVFAIL", "web.service.dc2.consul": "SERVFAIL",
		"near.query.consul": "SERVFAIL", "host.node.consul": "SERVFAIL", "new.service.consul.short.consul": "SERVFAIL",
		"WEB.short.consul": "SERVFAIL", "blue.web.short.consul": "SERVFAIL", "my_app.short.consul": "SERVFAIL", "web": "SERVFAIL",
		"wiki.short.consul": "NXDOMAIN", "wiki.corp.short.consul": "NXDOMAIN", "wiki": "NOERROR",
		"shop.example.com": "SERVFAIL", "_http._tcp.Shop.example.com": "SERVFAIL", "a.b.apps.example.com": "SERVFAIL",
		"apps.example.com": "NXDOMAIN", "www.shop.example.com": "NXDOMAIN", "example.com": "NOERROR",
	} {
		if got := h.ask("udp", name); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}

func TestStandby_NoQueryFailsWhileAgentsComeAndGo(t *testing.T) {
	h := newHost(t)
	h.startStandby()
	h.await("example.com", "NOERROR")
	defer h.always()()
	for _, restart := range []bool{false, true, false} { // after the restart no agent comes
		a := h.startAgent()
		for range 50 {
			testutil.Equal(t, h.ask("udp", "agent.example"), "NOERROR")
		}
		a.end(restart)
		testutil.Equal(t, h.ask("udp", "agent.example"), "NXDOMAIN")
		testutil.Equal(t, Yield(h.Socket), true) // a failed start
	}
}

func TestStandby_GetsTheSocketsOfARunningAgent(t *testing.T) {
	h := newHost(t)
	a := h.startAgent()
	h.startStandby()
	<-a.link.Connected()
	defer h.always()()
	a.end(false)
	testutil.Equal(t, h.ask("udp", "agent.example"), "NXDOMAIN")
}

func TestStandby_AnswersForAFrozenAgentUntilItWakes(t *testing.T) {
	h := newHost(t)
	h.startStandby()
	h.await("example.com", "NOERROR")
	a := h.startAgent()
	a.stopDNS()
	a.stopBeats()
	testutil.Equal(t, h.ask("udp", "example.com"), "NOERROR")

	<-a.link.Connected()
	defer signal.Start(t.Context(), a.link.Run)()
	<-a.link.Connected()
	c := dns.Client{Timeout: 200 * time.Millisecond}
	if r, _, err := c.Exchange(new(dns.Msg).SetQuestion("example.com.", dns.TypeA), h.Addrs[0]); err == nil {
		t.Errorf("the standby still reads: %v", r)
	}
}

// A resolver repeats a query that got no response, but reports a SERVFAIL to its program.
func TestStandby_LeavesServicesToALateAgent(t *testing.T) {
	for name, goAway := range map[string]func(*agent){
		"restart": func(a *agent) { a.end(true) },
		"stall":   func(a *agent) { a.stopDNS(); a.stopBeats() },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.startStandby()
			h.await("example.com", "NOERROR")
			a := h.startAgent()
			testutil.Equal(t, h.ask("udp", "agent.example"), "NOERROR")
			goAway(a)
			testutil.Equal(t, h.ask("udp", "wiki.short.consul"), "NXDOMAIN")
			for _, name := range []string{"web.service.consul.", "web.short.consul.", "web.service.dc2.consul."} {
				c := dns.Client{Timeout: 200 * time.Millisecond}
				if r, _, err := c.Exchange(new(dns.Msg).SetQuestion(name, dns.TypeA), h.Addrs[0]); err == nil {
					t.Errorf("%s: %s, want no response", name, dns.RcodeToString[r.Rcode])
				}
			}
			testutil.Equal(t, h.ask("tcp", "web.service.consul"), "SERVFAIL")

			testutil.Equal(t, Yield(h.Socket), true) // the next agent cannot start
			awaitServfail(h, expectFor/2)
		})
	}
}

func TestStandby_StopsExpectingAnAgent(t *testing.T) {
	h := newHost(t)
	h.startStandby()
	h.await("example.com", "NOERROR")
	a := h.startAgent()
	testutil.Equal(t, h.ask("udp", "agent.example"), "NOERROR")
	a.end(true)
	awaitServfail(h, patience)
}

func awaitServfail(h *host, limit time.Duration) {
	h.t.Helper()
	testutil.Eventually(h.t, limit, 10*time.Millisecond, func() error {
		c := dns.Client{Timeout: 200 * time.Millisecond}
		r, _, err := c.Exchange(new(dns.Msg).SetQuestion("web.service.consul.", dns.TypeA), h.Addrs[0])
		if err == nil && r.Rcode != dns.RcodeServerFailure {
			h.t.Fatalf("got %s, want SERVFAIL", dns.RcodeToString[r.Rcode])
		}
		return err
	})
}

func TestStandby_RefusesASecondAgent(t *testing.T) {
	h := newHost(t)
	h.startStandby()
	h.await("example.com", "NOERROR")
	h.startAgent()
	second := Open(h.Socket, new(sdnotify.FDStore), quiet)
	testutil.Equal(t, len(second.Names()), 0)
	testutil.Equal(t, h.ask("udp", "agent.example"), "NOERROR")
}

func TestStandby_DoesWithoutBrokenFiles(t *testing.T) {
	h := newHost(t)
	file := filepath.Join(t.TempDir(), "dnsmasq.conf")
	vpn := dnstest.NewUpstream(t, "git.vpn.example. 60 A 192.0.2.4")
	at := netip.MustParseAddrPort(vpn.Addr)
	text := fmt.Sprintf("no-resolv\nno-hosts\nserver=/vpn.example/%s#%d\n", at.Addr(), at.Port())
	testutil.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	conf, problems := dnsmasq.Load([]string{file}, dnsmasq.Agent{Domains: []string{"consul"}, IsOwn: netip.Addr.IsLoopback})
	testutil.Equal(t, len(problems), 0)
	h.rules.Dnsmasq = NewRules(dnsproxy.Config{Dnsmasq: conf}, DnsmasqRules{Paths: []string{file}}).Dnsmasq
	h.rules.Static.HostsFiles = []string{file + ".gone"}
	testutil.NoError(t, os.WriteFile(file, []byte("srever=typo\n"), 0o600))
	h.startStandby()
	h.await("example.com", "NOERROR")
	testutil.Equal(t, h.ask("udp", "git.vpn.example"), "NOERROR")
}

func TestStandby_AfterItsProgramIsReplaced(t *testing.T) {
	h := newHost(t)
	h.Program = filepath.Join(t.TempDir(), "berth")
	ran := h.Program + ".ran"
	replace := func(script string) {
		_ = os.Remove(ran)
		testutil.NoError(t, os.WriteFile(h.Program+".new", []byte("#!/bin/sh\n: >"+ran+"\n"+script), 0o700))
		testutil.NoError(t, os.Rename(h.Program+".new", h.Program))
		testutil.Eventually(t, patience, 10*time.Millisecond, func() error { _, err := os.Stat(ran); return err })
	}
	h.startStandby()
	h.await("example.com", "NOERROR")
	a := h.startAgent()
	replace("exit 1") // a failed upgrade
	replace("exit 0") // a good one, which waits for its own agent
	testutil.Eventually(t, patience, 10*time.Millisecond, func() error {
		a.end(false)
		testutil.Equal(t, h.ask("udp", "example.com"), "NOERROR")
		a = h.startAgent()
		select {
		case <-h.ended:
			return nil
		case <-time.After(time.Second):
			return errors.New("the former standby still runs")
		}
	})
	a.end(false)

	h.startStandby()
	replace(`test "$1" = version`) // a rollback
	<-h.ended
	testutil.Equal(t, isFree(h.Addrs[0]), true)
}

func TestRules_FixtureKeepsItsMeaning(t *testing.T) {
	r, ok := loadRules(datadir.Standby.In("../../../internal/datadir/testdata"), quiet)
	testutil.Equal(t, ok, true)
	testutil.Equal(t, r.Addrs, []string{"127.0.0.1:53"})
	testutil.Equal(t, r.Zone.Domain, "berth.example")
	testutil.Equal(t, r.Forward.Domains, []forward.DomainConfig{{Domain: "vpn.example", Servers: []string{"192.0.2.53"}}})
	testutil.Equal(t, r.Forward.ResolvConf, "/var/lib/berth/host-upstreams.conf")
	testutil.Equal(t, fmt.Sprint(r.Static.Hosts, r.Access.Allow), "map[nas:[192.0.2.7]] [10.0.0.0/8]")
	testutil.Equal(t, r.Dnsmasq.Servers, []string{"192.0.2.54#53"})
	testutil.Equal(t, r.Services, []string{"consul", "web"})
	testutil.Equal(t, r.Hosts, []string{"*.apps.internal."})
}

// The rules embed the configuration types of dnsproxy, so renaming a field there changes the stored format.
func TestRules_KeepEveryField(t *testing.T) {
	for _, dir := range []string{"3d74164/client", "957e1b1"} {
		fixture := datadir.Standby.In("../../../internal/datadir/testdata/" + dir)
		r, ok := loadRules(fixture, quiet)
		testutil.Equal(t, ok, true)
		testutil.HoldsJSON(t, r, fixture.Path)
	}
}
