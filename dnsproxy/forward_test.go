package dnsproxy

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/socket"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

const (
	testSOA  = "test. 300 SOA ns.test. host.test. 1 2 3 4 60"
	wwwOne   = "NOERROR\nan www.test. 300 A 192.0.2.1"
	wwwStale = "NOERROR\nan www.test. 30 A 192.0.2.1"
)

func upstreams(list ...*dnstest.Upstream) func(*Config) {
	return func(c *Config) {
		for _, u := range list {
			c.Forward.Upstreams = append(c.Forward.Upstreams, u.Addr)
		}
	}
}

func TestForwarder_AsksOnceForMany(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	release := make(chan struct{})
	u.Behave(func(dns.ResponseWriter, *dns.Msg) bool { <-release; return false })
	s := start(t, sample(), upstreams(u))
	var wg sync.WaitGroup
	for range 50 {
		wg.Go(func() { Case{"www.test", "A", wwwOne}.check(t, s, "tcp") })
	}
	testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
		if n := s.Stats().InFlight; n < 50 {
			return fmt.Errorf("%d wait", n)
		}
		return nil
	})
	close(release)
	wg.Wait()
	if n := u.Queries.Load(); n > 4 { // one, and what the hedge timer sent in the meantime
		t.Fatalf("%d questions upstream", n)
	}
}

func TestForwarder_PerClientLimit(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	release := make(chan struct{})
	u.Behave(func(dns.ResponseWriter, *dns.Msg) bool { <-release; return false })
	s := start(t, sample(), upstreams(u), func(c *Config) { c.Limits.PerClient = 5 })
	var wg sync.WaitGroup
	for i := range 5 {
		wg.Go(func() { ask(t, s, fmt.Sprintf("n%d.test", i), "A") })
	}
	testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
		if n := s.Stats().InFlight; n < 5 {
			return fmt.Errorf("%d wait", n)
		}
		return nil
	})
	for _, f := range []string{"udp", "tcp"} {
		testutil.Equal(t, ask(t, s, "more.test", "A", f).Rcode, dns.RcodeServerFailure)
		testutil.Equal(t, len(ask(t, s, "web.service.consul", "A", f).Answer), 2)
	}
	close(release)
	wg.Wait()
}

func TestForwarder_Loop(t *testing.T) {
	c := sample()
	var a, b *Server
	a = start(t, c, func(cfg *Config) { cfg.Forward.ResolvConf = filepath.Join(t.TempDir(), "none") })
	b = start(t, c, func(cfg *Config) { cfg.Forward.Upstreams = a.Addrs() })
	cfg := *a.config.Load()
	cfg.Forward = forward.Config{Upstreams: b.Addrs()}
	testutil.NoError(t, a.Reload(cfg))
	testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
		if !a.Stats().Upstreams[0].Looping {
			return fmt.Errorf("loop not seen")
		}
		return nil
	})
	m := ask(t, a, "www.test", "A", "edns=1232")
	testutil.Equal(t, m.Rcode, dns.RcodeServerFailure)
	// No upstream was left to ask. A query that went round would end with a network error.
	testutil.Equal(t, m.IsEdns0().Option[0].(*dns.EDNS0_EDE).InfoCode, dns.ExtendedErrorCodeNotReady)
	testutil.Equal(t, len(ask(t, a, "web.service.consul", "A").Answer), 2)
}

func TestForwarder_Routing(t *testing.T) {
	def := dnstest.NewUpstream(t, testSOA, "www.test. 300 A 192.0.2.1", "host.corp.test. 300 A 192.0.2.9", "8.8.8.8.in-addr.arpa. 300 PTR dns.test.",
		"open.lan. 300 A 192.0.2.7", "priv.test. 300 A 10.9.9.9")
	corp := dnstest.NewUpstream(t, "host.corp.test. 300 A 10.0.0.77", "5.0.9.10.in-addr.arpa. 300 PTR x.corp.test.", "web.service.dc2.consul. 5 A 10.2.0.1")
	s := start(t, sample(), upstreams(def), func(c *Config) {
		c.Forward.LocalZones = []string{"lan"}
		c.Forward.Domains = []forward.DomainConfig{
			{Domain: "corp.test", Servers: []string{corp.Addr}}, {Domain: "10.in-addr.arpa", Servers: []string{corp.Addr}}, {Domain: "dc2.consul"},
			{Domain: "open.lan", Servers: []string{"#"}}, {Domain: "service.dc2.consul", Servers: []string{corp.Addr}},
		}
	})
	for _, c := range []Case{
		{"host.corp.test", "A", "NOERROR\nan host.corp.test. 300 A 10.0.0.77"},
		{"www.test", "A", wwwOne},
		{"x.lan", "A", "NXDOMAIN aa\nns lan. 0 SOA ns.consul. hostmaster.consul. 1 3600 600 86400 0"},
		{"lan", "MX", "NOERROR aa\nns lan. 0 SOA ns.consul. hostmaster.consul. 1 3600 600 86400 0"},
		{"open.lan", "A", "NOERROR\nan open.lan. 300 A 192.0.2.7"},
		{"web.service.dc2.consul", "A", "NOERROR\nan web.service.dc2.consul. 5 A 10.2.0.1"},
		{"5.0.9.10.in-addr.arpa", "PTR", "NOERROR\nan 5.0.9.10.in-addr.arpa. 300 PTR x.corp.test."},
		{"2.0.0.10.in-addr.arpa", "PTR", "NOERROR aa\nan 2.0.0.10.in-addr.arpa. 0 PTR n2.node.dc1.consul."},
		{"1.1.168.192.in-addr.arpa", "PTR", "NXDOMAIN aa\nns 168.192.in-addr.arpa. 0 SOA ns.consul. hostmaster.consul. 1 3600 600 86400 0"},
		{"8.8.8.8.in-addr.arpa", "PTR", "NOERROR\nan 8.8.8.8.in-addr.arpa. 300 PTR dns.test."},
		{"www.test", "ANY", "NOERROR\nan www.test. 3600 HINFO \"RFC8482\" \"\""},
	} {
		c.check(t, s)
	}
	for _, name := range []string{"a.invalid", "b.onion", "resolver.arpa"} {
		ask(t, s, name, "A")
		ask(t, s, name, "TXT")
	}
	testutil.Equal(t, def.Queries.Load(), int64(4))
}

func TestForwarder_Filters(t *testing.T) {
	u := dnstest.NewUpstream(t, "priv.test. 300 A 10.9.9.9", "priv.test. 300 TXT x", "six.test. 300 AAAA 2001:db8::1", "six.corp. 300 AAAA 2001:db8::1")
	s := start(t, sample(), upstreams(u), func(c *Config) {
		c.Forward.StopRebind, c.Forward.FilterAAAA = forward.RebindPrivate, true
		c.Forward.Domains = []forward.DomainConfig{{Domain: "corp", Servers: []string{u.Addr}}}
	})
	Case{"priv.test", "A", "NOERROR"}.check(t, s) // not NXDOMAIN: other types are there
	Case{"priv.test", "TXT", "NOERROR\nan priv.test. 300 TXT \"x\""}.check(t, s)
	for _, name := range []string{"six.test", "six.corp"} {
		Case{name, "AAAA", "NOERROR"}.check(t, s)
		Case{name, "ANY", "NOERROR\nan " + name + ". 3600 HINFO \"RFC8482\" \"\""}.check(t, s)
	}
}

func TestForwarder_ResolvConfWithoutSelf(t *testing.T) {
	file := filepath.Join(t.TempDir(), "resolv.conf")
	testutil.NoError(t, os.WriteFile(file, []byte("# x\nnameserver 192.0.2.53\nnameserver 127.0.0.1\nnameserver ::1\n"), 0o644))
	s := start(t, sample())
	s.listeners.mu.Lock()
	s.listeners.bound = append(s.listeners.bound, &socket.Binding{Addr: netip.MustParseAddrPort("127.0.0.1:53")})
	s.listeners.mu.Unlock()
	cfg := *s.config.Load()
	cfg.Forward.ResolvConf = file
	testutil.NoError(t, s.Reload(cfg))
	testutil.Equal(t, s.forwarder.Upstreams(), []string{"192.0.2.53:53", "[::1]:53"})
}

func TestForwarder_ResolvConfChanges(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "resolv.conf")
	s := start(t, sample(), func(c *Config) { c.Forward.ResolvConf = file })
	for _, ip := range []string{"192.0.2.1", "192.0.2.2"} {
		tmp := filepath.Join(dir, "tmp")
		testutil.NoError(t, os.WriteFile(tmp, []byte("nameserver "+ip+"\n"), 0o644))
		testutil.NoError(t, os.Rename(tmp, file))
		testutil.Eventually(t, 8*time.Second, 10*time.Millisecond, func() error {
			if got := s.forwarder.Upstreams(); len(got) != 1 || got[0] != ip+":53" {
				return fmt.Errorf("upstreams are %v", got)
			}
			return nil
		})
	}
	testutil.NoError(t, os.Remove(file))
	s.filesChanged()
	testutil.Equal(t, s.forwarder.Upstreams(), []string{"192.0.2.2:53"})
}

// TestForwarder_WhatIsPassedOnWhenTold turns off the options that keep questions on this host.
func TestForwarder_WhatIsPassedOnWhenTold(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA, "corp. 300 A 192.0.2.1", "9.1.168.192.in-addr.arpa. 300 PTR box.test.", "www.test. 300 A 192.0.2.1")
	s := start(t, sample(), upstreams(u), func(c *Config) {
		c.Forward.NoBogusPriv, c.Forward.NoDomainNeeded, c.Forward.ForwardANY = true, true, true
	})
	for _, c := range []Case{
		{"corp", "A", "NOERROR\nan corp. 300 A 192.0.2.1"},
		{"9.1.168.192.in-addr.arpa", "PTR", "NOERROR\nan 9.1.168.192.in-addr.arpa. 300 PTR box.test."},
		{"www.test", "ANY", "NOERROR\nns " + testSOA}, // what this upstream says to it
		{"web", "A", "NOERROR aa\nan web. 0 A 10.0.0.1\nan web. 0 A 10.0.0.2"},
	} {
		c.check(t, s)
	}
}

// TestForwarder_ClientAsksAgain: the next upstream is asked when a client repeats its question, before the first one is given up.
func TestForwarder_ClientAsksAgain(t *testing.T) {
	quiet, good := dnstest.NewUpstream(t), dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	quiet.Behave(dnstest.Silent)
	s := start(t, sample(), upstreams(quiet, good), func(c *Config) {
		c.Forward.Policy, c.Forward.Timeout = forward.PolicySequential, 900*time.Millisecond // the first upstream has 1 s
	})
	c, err := dns.Dial("udp", s.Addrs()[0])
	testutil.NoError(t, err)
	defer c.Close()
	testutil.Eventually(t, 5*time.Second, 20*time.Millisecond, func() error {
		if good.Queries.Load() == 0 {
			return errors.Join(errors.New("the second upstream is not asked"), c.WriteMsg(dnstest.Message("www.test", "A")))
		}
		return nil
	})
	_ = c.SetReadDeadline(time.Now().Add(5 * time.Second))
	m, err := c.ReadMsg()
	testutil.NoError(t, err)
	dnstest.Check(t, m, wwwOne)
}

// TestForwarder_AskedAtTwoAddresses: musl sends each question to all name servers at once. That is no reason to ask upstream twice.
func TestForwarder_AskedAtTwoAddresses(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA)
	s := start(t, sample(), upstreams(u), func(c *Config) { c.Addrs = []string{"127.0.0.1:0", "127.0.0.2:0"} })
	c, err := net.ListenUDP("udp4", nil)
	testutil.NoError(t, err)
	defer c.Close()
	_ = c.SetReadDeadline(time.Now().Add(20 * time.Second))
	for i := range 100 {
		question, err := dnstest.Message(fmt.Sprintf("n%d.test", i), "A").Pack()
		testutil.NoError(t, err)
		for _, addr := range s.Addrs() {
			_, err = c.WriteToUDPAddrPort(question, netip.MustParseAddrPort(addr))
			testutil.NoError(t, err)
		}
		for range s.Addrs() {
			_, err = c.Read(make([]byte, 512))
			testutil.NoError(t, err)
		}
	}
	if n := u.Queries.Load(); n > 150 { // a busy machine may delay some answers
		t.Errorf("%d questions upstream for 100 names", n)
	}
}

func TestServer_AnswersClassANY(t *testing.T) {
	s := start(t, sample(), upstreams(dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")))
	for name, typ := range map[string]string{"web.service.consul": "SRV", "n2.node.consul": "ANY", "www.test": "A"} {
		for _, network := range []string{"udp", "tcp"} {
			for _, class := range []uint16{dns.ClassANY, dns.ClassINET} { // they share cached responses
				query := dnstest.Message(name, typ)
				query.Question[0].Qclass = class
				m, _, err := (&dns.Client{Net: network, Timeout: 5 * time.Second}).Exchange(query, s.Addrs()[0])
				testutil.NoError(t, err)
				if len(m.Answer) == 0 || m.Answer[0].Header().Class != dns.ClassINET || m.Question[0].Qclass != class {
					t.Fatalf("%s over %s: %v", name, network, m)
				}
			}
		}
	}
}
