package forward

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/wire"
	"berth/internal/config"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

const (
	testSOA  = "test. 300 SOA ns.test. host.test. 1 2 3 4 60"
	wwwOne   = "NOERROR\nan www.test. 300 A 192.0.2.1"
	wwwStale = "NOERROR\nan www.test. 30 A 192.0.2.1"
)

// setup is what tests change before they start a forwarder.
type setup struct {
	Forward Config
	Cache   CacheConfig
}

func upstreams(list ...*dnstest.Upstream) func(*setup) {
	return func(c *setup) {
		for _, u := range list {
			c.Forward.Upstreams = append(c.Forward.Upstreams, u.Addr)
		}
	}
}

// start runs a forwarder that sends all questions to the default upstreams.
func start(t testing.TB, change ...func(*setup)) *Forwarder {
	t.Helper()
	c := setup{Forward: Config{NoLoopProbe: true}, Cache: CacheConfig{StaleFor: 24 * time.Hour}}
	for _, f := range change {
		f(&c)
	}
	testutil.NoError(t, errors.Join(config.Complete(&c.Forward), config.Complete(&c.Cache)))
	f, err := New(Options{
		Log: testutil.Logger(t), Cache: c.Cache, Concurrent: 1000, Waiters: 256,
		Route: func(*wire.Query) (Route, bool) { return Route{Rule: Default}, true },
	})
	testutil.NoError(t, err)
	f.Configure(c.Forward, c.Cache)
	testutil.Start(t, func(ctx context.Context) error {
		defer f.Wait()
		return f.Run(ctx)
	})
	return f
}

var lastPort atomic.Uint32

// ask asks f as a server does, for a client on this host; see `dnstest.Message` for the flags.
func ask(t testing.TB, f *Forwarder, name, typ string, flags ...string) *dns.Msg {
	t.Helper()
	m := dnstest.Message(name, typ, flags...)
	packet, err := m.Pack()
	testutil.NoError(t, err)
	q := &wire.Query{Src: netip.AddrPortFrom(netip.IPv6Loopback(), uint16(lastPort.Add(1))), TCP: slices.Contains(flags, "tcp"), Limit: 512}
	if what, _ := q.Parse(packet); what != wire.Valid {
		t.Fatalf("not a query: %v", m)
	}
	q.SetHash()
	if q.EDNS {
		q.Limit = int(q.UDPSize)
	}
	if q.TCP {
		q.Limit = dns.MaxMsgSize
	}
	reply := f.Cached(q, nil, time.Now())
	if reply == nil {
		came := make(chan []byte, 1)
		if !q.TCP && f.Ask(t.Context(), Route{Rule: Default}, q, func(reply []byte) { came <- reply }) {
			reply = <-came
		} else {
			reply = f.Reply(context.Background(), Route{Rule: Default}, q, nil)
		}
	}
	in := new(dns.Msg)
	testutil.NoError(t, in.Unpack(reply))
	return in
}

// Case is one question and the whole answer to it.
type Case struct{ name, typ, want string }

func (c Case) check(t *testing.T, f *Forwarder, flags ...string) {
	t.Helper()
	dnstest.Check(t, ask(t, f, c.name, c.typ, flags...), c.want)
}

// age makes all cached entries older.
func age(f *Forwarder, d time.Duration) { f.cache.ahead.Add(int64(d)) }

func purge(f *Forwarder, domain string) int {
	name, _ := wire.PackName(domain)
	return f.Purge(name)
}

func TestForwarder_AnswerAndCache(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA, "www.test. 300 A 192.0.2.1", "www.test. 300 A 192.0.2.2", "alias.test. 60 CNAME www.test.")
	s := start(t, upstreams(u))
	for range 3 {
		Case{"www.test", "A", "NOERROR\nan www.test. 300 A 192.0.2.1\nan www.test. 300 A 192.0.2.2"}.check(t, s)
	}
	testutil.Equal(t, u.Queries.Load(), int64(1))
	Case{"ALIAS.test", "A", `NOERROR
		an ALIAS.test. 60 CNAME www.test.
		an www.test. 300 A 192.0.2.1
		an www.test. 300 A 192.0.2.2`}.check(t, s)
	for range 2 {
		Case{"none.test", "A", "NXDOMAIN\nns test. 300 SOA ns.test. host.test. 1 2 3 4 60"}.check(t, s)
		Case{"www.test", "AAAA", "NOERROR\nns test. 300 SOA ns.test. host.test. 1 2 3 4 60"}.check(t, s, "tcp")
	}
	testutil.Equal(t, u.Queries.Load(), int64(4))
	age(s, 59*time.Second)
	Case{"none.test", "A", "NXDOMAIN\nns test. 241 SOA ns.test. host.test. 1 2 3 4 60"}.check(t, s)
	age(s, 2*time.Second)
	Case{"none.test", "A", "NXDOMAIN\nns test. 300 SOA ns.test. host.test. 1 2 3 4 60"}.check(t, s)
	testutil.Equal(t, u.Queries.Load(), int64(5))
	testutil.Equal(t, purge(s, "www.test"), 2)
	testutil.Equal(t, purge(s, ""), 2)
}

func TestForwarder_CachedAddressesTakeTurns(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1", "www.test. 300 A 192.0.2.2", "www.test. 300 A 192.0.2.3")
	s := start(t, upstreams(u))
	first := map[string]bool{}
	for range 6 {
		m := ask(t, s, "www.test", "A")
		testutil.Equal(t, len(m.Answer), 3)
		first[m.Answer[0].(*dns.A).A.String()] = true
	}
	testutil.Equal(t, len(first), 3)
}

func TestForwarder_Failover(t *testing.T) {
	t.Parallel()
	for _, code := range []int{dns.RcodeServerFailure, dns.RcodeRefused, dns.RcodeNotImplemented, dns.RcodeFormatError} {
		bad := dnstest.NewUpstream(t)
		bad.Behave(dnstest.Rcode(code))
		quiet := dnstest.NewUpstream(t)
		quiet.Behave(dnstest.Silent)
		good := dnstest.NewUpstream(t, testSOA, "www.test. 300 A 192.0.2.1", "b.test. 300 A 192.0.2.2")
		s := start(t, upstreams(bad, quiet, good))
		Case{"www.test", "A", wwwOne}.check(t, s)
		Case{"b.test", "A", "NOERROR\nan b.test. 300 A 192.0.2.2"}.check(t, s)
	}
}

func TestForwarder_DeadUpstreamCostsLittle(t *testing.T) {
	gone := fmt.Sprintf("127.0.0.1:%d", testutil.FreePort(t))
	good := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	s := start(t, func(c *setup) { c.Forward.Upstreams = []string{gone, good.Addr} })
	Case{"www.test", "A", wwwOne}.check(t, s)
	testutil.Equal(t, s.Stats().Upstreams[0].Failed, uint64(1)) // the refusal was seen, not waited out
	a := attempts{ups: s.routes.Load().group(Default).ups, next: 1, pending: 1, limit: 4, ended: map[*upstream]bool{}}
	if pause, _ := a.take(result{u: a.ups[0], err: syscall.ECONNREFUSED}); pause != 0 || a.exhausted() {
		t.Errorf("after a refusal: pause %v, exhausted %v", pause, a.exhausted())
	}
}

func TestForwarder_NoUpstream(t *testing.T) {
	s := start(t)
	m := ask(t, s, "www.test", "A", "edns=1232")
	testutil.Equal(t, m.Rcode, dns.RcodeServerFailure)
	testutil.Equal(t, m.IsEdns0().Option[0].(*dns.EDNS0_EDE).InfoCode, uint16(dns.ExtendedErrorCodeNotReady))
}

func TestForwarder_FailureIsRemembered(t *testing.T) {
	u := dnstest.NewUpstream(t)
	u.Behave(dnstest.Rcode(dns.RcodeServerFailure))
	s := start(t, upstreams(u))
	for range 5 {
		testutil.Equal(t, ask(t, s, "www.test", "A", "edns=1232").Rcode, dns.RcodeServerFailure)
	}
	testutil.Equal(t, u.Queries.Load(), int64(1))
	u.Behave(nil)
	u.Set(t, "www.test. 300 A 192.0.2.1")
	age(s, 6*time.Second)
	Case{"www.test", "A", wwwOne}.check(t, s)
}

func TestForwarder_StaleOnFailure(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA, "www.test. 300 A 192.0.2.1")
	s := start(t, upstreams(u))
	Case{"www.test", "A", wwwOne}.check(t, s)
	age(s, 301*time.Second)
	u.Behave(dnstest.Rcode(dns.RcodeServerFailure))
	m := ask(t, s, "www.test", "A", "edns=1232")
	testutil.Equal(t, m.Answer[0].Header().Ttl, uint32(30))
	testutil.Equal(t, m.IsEdns0().Option[0].(*dns.EDNS0_EDE).InfoCode, uint16(dns.ExtendedErrorCodeStaleAnswer))
	asked := u.Queries.Load()
	Case{"www.test", "A", wwwStale}.check(t, s)
	if u.Queries.Load() != asked {
		t.Fatal("asked again right after a refresh that failed")
	}
	age(s, 31*time.Second)
	u.Behave(nil)
	u.Set(t, testSOA)
	Case{"www.test", "A", "NXDOMAIN\nns test. 300 SOA ns.test. host.test. 1 2 3 4 60"}.check(t, s)
	u.Behave(dnstest.Rcode(dns.RcodeServerFailure))
	age(s, 48*time.Hour)
	testutil.Equal(t, ask(t, s, "www.test", "A").Rcode, dns.RcodeServerFailure)
}

func TestForwarder_StaleWhenSlow(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	s := start(t, upstreams(u), func(c *setup) {
		c.Forward.Timeout, c.Cache.StaleAfter = time.Second, 50*time.Millisecond
	})
	Case{"www.test", "A", wwwOne}.check(t, s)
	age(s, 301*time.Second)
	u.Behave(dnstest.Silent)
	Case{"www.test", "A", wwwStale}.check(t, s)
}

func TestForwarder_Prefetch(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	s := start(t, upstreams(u))
	for range 4 {
		ask(t, s, "www.test", "A")
	}
	name, _ := wire.PackName("www.test")
	q := wire.NewQuery(name, dns.TypeA)
	old := s.cache.find(q)
	age(s, 280*time.Second)
	Case{"www.test", "A", "NOERROR\nan www.test. 20 A 192.0.2.1"}.check(t, s)
	testutil.Eventually(t, 5*time.Second, 5*time.Millisecond, func() error {
		// A question could find the old entry just before it is replaced, and have it refreshed again.
		if s.cache.find(q) == old {
			return errors.New("not refreshed yet")
		}
		return nil
	})
	Case{"www.test", "A", wwwOne}.check(t, s)
	testutil.Equal(t, u.Queries.Load(), int64(2))
}

func TestForwarder_TruncatedUpstream(t *testing.T) {
	var lines []string
	for i := range 100 {
		lines = append(lines, fmt.Sprintf("www.test. 300 A 192.0.2.%d", i+1))
	}
	u := dnstest.NewUpstream(t, lines...)
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		if w.LocalAddr().Network() == "tcp" {
			return false
		}
		m := u.Answer(r)
		m.Answer, m.Truncated = nil, true
		_ = w.WriteMsg(m)
		return true
	})
	s := start(t, upstreams(u))
	m := ask(t, s, "www.test", "A")
	if !m.Truncated || len(m.Answer) < 20 {
		t.Fatalf("udp 512: tc %v, %d records", m.Truncated, len(m.Answer))
	}
	m = ask(t, s, "www.test", "A", "edns=4096")
	if m.Truncated || len(m.Answer) != 100 {
		t.Fatalf("udp 4096: tc %v, %d records", m.Truncated, len(m.Answer))
	}
	testutil.Equal(t, len(ask(t, s, "www.test", "A", "tcp").Answer), 100)
	testutil.Equal(t, u.TCP.Load(), int64(1))
}

func TestForwarder_HostileUpstream(t *testing.T) {
	evil := func(r *dns.Msg, change func(*dns.Msg)) []byte {
		m := new(dns.Msg)
		m.SetReply(r)
		rr, _ := dns.NewRR(r.Question[0].Name + " 300 A 203.0.113.66")
		m.Answer = []dns.RR{rr}
		change(m)
		b, _ := m.Pack()
		return b
	}
	tricks := map[string]func(r *dns.Msg) []byte{
		"wrong id":       func(r *dns.Msg) []byte { return evil(r, func(m *dns.Msg) { m.Id++ }) },
		"wrong question": func(r *dns.Msg) []byte { return evil(r, func(m *dns.Msg) { m.Question[0].Name = "other.test." }) },
		"wrong type":     func(r *dns.Msg) []byte { return evil(r, func(m *dns.Msg) { m.Question[0].Qtype = dns.TypeMX }) },
		"not a response": func(r *dns.Msg) []byte { return evil(r, func(m *dns.Msg) { m.Response = false }) },
		"two questions": func(r *dns.Msg) []byte {
			return evil(r, func(m *dns.Msg) { m.Question = append(m.Question, m.Question[0]) })
		},
		"no question": func(r *dns.Msg) []byte { return evil(r, func(m *dns.Msg) { m.Question = nil }) },
		"short":       func(r *dns.Msg) []byte { return evil(r, func(*dns.Msg) {})[:5] },
		"cut record":  func(r *dns.Msg) []byte { b := evil(r, func(*dns.Msg) {}); return b[:len(b)-3] },
		"garbage":     func(r *dns.Msg) []byte { return []byte(strings.Repeat("\xc0\x0c", 200)) },
		"empty":       func(*dns.Msg) []byte { return nil },
	}
	for name, trick := range tricks {
		t.Run(name, func(t *testing.T) {
			u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
			u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
				if w.LocalAddr().Network() == "udp" {
					_, _ = w.Write(trick(r))
				}
				return false // the true answer comes second
			})
			s := start(t, upstreams(u))
			Case{"www.test", "A", wwwOne}.check(t, s)
			testutil.Equal(t, u.Queries.Load(), int64(1))
			testutil.Equal(t, s.Stats().Upstreams[0].Suspected, uint64(1))
		})
		t.Run(name+" many times", func(t *testing.T) {
			u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
			u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
				if w.LocalAddr().Network() == "tcp" {
					return false
				}
				for range 20 {
					_, _ = w.Write(trick(r))
				}
				return true
			})
			s := start(t, upstreams(u))
			Case{"www.test", "A", wwwOne}.check(t, s)
			if u.TCP.Load() == 0 {
				t.Fatal("did not go on over TCP")
			}
		})
	}
}

func TestForwarder_ForeignRecordsAreDropped(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		m := u.Answer(r)
		for i, l := range []string{"bank.test. 300 A 203.0.113.66", "bank.test. 300 NS evil.test.", "evil.test. 300 A 203.0.113.66"} {
			rr, _ := dns.NewRR(l)
			*[]*[]dns.RR{&m.Answer, &m.Ns, &m.Extra}[i] = append(*[]*[]dns.RR{&m.Answer, &m.Ns, &m.Extra}[i], rr)
		}
		_ = w.WriteMsg(m)
		return true
	})
	s := start(t, upstreams(u))
	Case{"www.test", "A", wwwOne}.check(t, s)
	Case{"www.test", "A", wwwOne}.check(t, s)
}

func TestForwarder_UpstreamThatChangesCase(t *testing.T) {
	for _, change := range []func(string) string{strings.ToLower, strings.ToUpper} {
		u := dnstest.NewUpstream(t, "www-long-name.test. 300 A 192.0.2.1", "abcdefgh.test. 300 A 192.0.2.2")
		u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
			m := u.Answer(r)
			m.Question[0].Name = change(m.Question[0].Name)
			_ = w.WriteMsg(m)
			return true
		})
		s := start(t, upstreams(u))
		Case{"www-long-name.test", "A", "NOERROR\nan www-long-name.test. 300 A 192.0.2.1"}.check(t, s)
		Case{"abcdefgh.test", "A", "NOERROR\nan abcdefgh.test. 300 A 192.0.2.2"}.check(t, s)
		testutil.Equal(t, u.Queries.Load(), int64(2))
		testutil.Equal(t, s.Stats().Upstreams[0].Suspected, uint64(0))
	}
}

func TestForwarder_UpstreamWithoutEDNS(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1", "b.test. 300 A 192.0.2.2")
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		if r.IsEdns0() == nil {
			return false
		}
		return dnstest.Rcode(dns.RcodeFormatError)(w, r)
	})
	s := start(t, upstreams(u))
	Case{"www.test", "A", wwwOne}.check(t, s)
	Case{"b.test", "A", "NOERROR\nan b.test. 300 A 192.0.2.2"}.check(t, s)
	testutil.Equal(t, u.Queries.Load(), int64(3)) // tried with EDNS once only
	testutil.Equal(t, s.Stats().Upstreams[0].NoEDNS, true)
}

func TestForwarder_DNSSECPassesThrough(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		m := u.Answer(r)
		if o := r.IsEdns0(); o != nil && o.Do() {
			sig, _ := dns.NewRR("www.test. 300 RRSIG A 8 2 300 20300101000000 20200101000000 1 test. AAAA")
			m.Answer = append(m.Answer, sig)
			m.AuthenticatedData = true
		}
		_ = w.WriteMsg(m)
		return true
	})
	s := start(t, upstreams(u))
	testutil.Equal(t, len(ask(t, s, "www.test", "A").Answer), 1)
	for range 2 {
		m := ask(t, s, "www.test", "A", "do")
		testutil.Equal(t, len(m.Answer), 2)
		testutil.Equal(t, m.AuthenticatedData, true) // the upstream is on this host
		testutil.Equal(t, m.IsEdns0().Do(), true)
	}
}

func TestForwarder_AsksFromTheGivenAddressAndPorts(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 0 A 192.0.2.1")
	var mu sync.Mutex
	var from []netip.AddrPort
	u.Behave(func(w dns.ResponseWriter, _ *dns.Msg) bool {
		mu.Lock()
		defer mu.Unlock()
		from = append(from, netip.MustParseAddrPort(w.RemoteAddr().String()))
		return false
	})
	// One port of the range is used by another program.
	held, err := net.ListenPacket("udp", "127.0.0.9:0")
	testutil.NoError(t, err)
	defer held.Close()
	low := held.LocalAddr().(*net.UDPAddr).AddrPort().Port()
	ports := PortRange{int(low) - 3, int(low)}
	s := start(t, func(c *setup) {
		c.Forward.NoLoopProbe, c.Forward.SourcePorts = true, ports
		c.Forward.Upstreams = []string{u.Addr + "@127.0.0.9"}
	})
	for range 12 {
		Case{"www.test", "A", "NOERROR\nan www.test. 0 A 192.0.2.1"}.check(t, s)
	}
	mu.Lock()
	defer mu.Unlock()
	for _, ap := range from {
		if ap.Addr().String() != "127.0.0.9" || int(ap.Port()) < ports.Min || int(ap.Port()) > ports.Max {
			t.Errorf("asked from %v, want 127.0.0.9 with a port of %v", ap, ports)
		}
	}
}

func TestParseEndpoint(t *testing.T) {
	for in, want := range map[string]string{
		"10.0.0.2": "10.0.0.2:53", "10.0.0.2#5353": "10.0.0.2:5353", "::1": "[::1]:53", "[::1]:54@::2": "[::1]:54@::2",
		"10.0.0.2@192.0.2.7": "10.0.0.2:53@192.0.2.7", "10.0.0.2@": "", "10.0.0.2@eth0": "", "10.0.0.2@::1": "", "x": "", "10.0.0.2:0": "",
	} {
		got := ""
		if e, err := ParseEndpoint(in); err == nil {
			got = e.String()
		}
		testutil.Equal(t, got, want)
	}
}

// The TTL of a negative answer is the smaller one of the SOA record and its minimum (RFC 2308).
func TestForwarder_NegativeTTL(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA)
	f := start(t, upstreams(u))
	for i, flag := range []string{"udp", "tcp"} {
		ask(t, f, fmt.Sprintf("none%d.test", i), "A", flag)
		name, _ := wire.PackName(fmt.Sprintf("none%d.test", i))
		e, _ := f.cache.fresh(wire.NewQuery(name, dns.TypeA), time.Now())
		testutil.Equal(t, e.life, uint32(60))
	}
}

// panicOnce is a log handler with a bug.
type panicOnce struct {
	slog.Handler
	done atomic.Bool
}

func (p *panicOnce) Handle(ctx context.Context, r slog.Record) error {
	if p.done.CompareAndSwap(false, true) {
		panic("a bug")
	}
	return p.Handler.Handle(ctx, r)
}

// TestForwarder_PanicAboutAnAnswer: a bug in what follows an answer must not end the process.
func TestForwarder_PanicAboutAnAnswer(t *testing.T) {
	u := dnstest.NewUpstream(t, "www.test. 300 A 127.0.0.1", "b.test. 300 A 192.0.2.2") // the first one is logged
	f := start(t, upstreams(u))
	f.log = slog.New(&panicOnce{Handler: f.log.Handler()})
	testutil.Equal(t, len(ask(t, f, "www.test", "A").Answer), 0)
	Case{"b.test", "A", "NOERROR\nan b.test. 300 A 192.0.2.2"}.check(t, f)
}
