package dnsproxy

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/internal/lookups"
	"berth/internal/testkit/testutil"
	"berth/internal/text/servicename"

	"github.com/miekg/dns"
)

// recorded returns "service result count" for each row. Every name resembles a service, so that none is left out for
// that reason.
func recorded(s *Server) string {
	catalog := lookups.Catalog{
		Services: func() []string { return []string{"payment", "printers", "wpads", "scanners", "gateways", "coms"} },
		Has:      func(string) bool { return false },
	}
	var rows []string
	for _, l := range s.Lookups().Report("n1", "", catalog, time.Now()).Lookups {
		service := strings.TrimSuffix(l.Service+"@"+l.Datacenter, "@")
		rows = append(rows, fmt.Sprint(service, " ", l.Result, " ", l.Count))
	}
	return strings.Join(rows, ", ")
}

func forgetLookups(s *Server) {
	s.Lookups().Switch(false, time.Now())
	s.Lookups().Switch(true, time.Now())
}

// twoServices has a container with two services, of which catalog.Named returns only one.
type twoServices struct{ *catalog }

func (c twoServices) Named(name string) []string {
	if name == "shop-1.container" {
		return []string{"my-shop", "metrics"}
	}
	return c.catalog.Named(name)
}

// startWithNames has every kind of name, and an upstream that knows printer, scanner.corp.example and db.example.
func startWithNames(t *testing.T) (*Server, *catalog) {
	c, far := sample(), dc2()
	c.node("gateway", "10.0.0.9")
	c.add("n1", "my-shop", "10.1.1.1", 80,
		names("shop-1.container ui.shop.project shop.example.lan. *.shop.lan. store"+servicename.AliasSuffix))
	c.add("n1", "metrics", "10.1.1.1", 90, names("shop-1.container"))
	c.add("n1", "external", "db.example", 5432)
	far.add("m1", "far-app", "", 80)
	u := dnstest.NewUpstream(t)
	u.Behave(func(w dns.ResponseWriter, r *dns.Msg) bool {
		name := r.Question[0].Name
		if !slices.Contains([]string{"printer.", "scanner.corp.example.", "db.example."}, strings.ToLower(name)) {
			return dnstest.Rcode(dns.RcodeNameError)(w, r)
		}
		m := new(dns.Msg).SetReply(r)
		rr, _ := dns.NewRR(name + " 60 A 192.0.2.1")
		m.Answer = []dns.RR{rr}
		return w.WriteMsg(m) == nil
	})
	s := start(t, c, func(cfg *Config) {
		cfg.View = func() View { return twoServices{c} }
		cfg.Remote, cfg.Forward.Upstreams = far, []string{u.Addr}
		cfg.Static.CNAMEs = map[string]string{"www.lan": "web.service.consul"}
		cfg.Failovers = func() map[string][]string { return map[string][]string{"far-app": {"dc2"}} }
	})
	return s, c
}

func TestLookups_EveryNameCountsForItsService(t *testing.T) {
	s, _ := startWithNames(t)
	for want, names := range map[string]string{
		"web ok 4": "web WEB.service.consul web.short.consul blue.web.service.consul blue.web.short.consul www.lan " +
			"v1.2.web.service.consul _web._tcp.service.consul _web._blue.consul web.service.dc1.consul " +
			"geo-web.query.consul",
		"web ok 2": "web.service.consul.short.consul",
		"my-shop ok 4": "my_shop my_shop.service.consul store store.service.consul ui.shop.project.consul " +
			"shop.example.lan any.shop.lan _http._tcp.shop.example.lan",
		"metrics ok 4, my-shop ok 4": "shop-1 shop-1.container.consul",
		"web@dc2 ok 4":               "web.service.dc2.consul blue.web.service.dc2.consul geo-web.query.dc2.consul",
		"far-app ok 4":               "far-app far-app.service.consul far-app.short.consul far_app",
		"external ok 4":              "external external.service.consul",
		"six ok 4":                   "six.service.consul",
		"sick no-healthy-instance 4": "sick sick.service.consul",
		"paymnt not-found 4":         "paymnt paymnt.short.consul paymnt.service.consul _paymnt._tcp.service.consul",
		"": "api.github.com.short.consul github.com.service.consul private.web.short.consul web.service.short.consul " +
			"paymnt.service.consul.short.consul _ldap._tcp.corp.example.short.consul db.example printer wpad localhost " +
			"wpad.short.consul gateway n1.node.consul consul consul.service.consul none.query.consul qzjxkvbw . " +
			"other.example.lan sick.service.consul.short.consul",
	} {
		for name := range strings.FieldsSeq(names) {
			forgetLookups(s)
			ask(t, s, name, "AAAA")
			ask(t, s, name, "A")
			ask(t, s, name, "A", "tcp")
			ask(t, s, name, "AAAA", "tcp")
			if got := recorded(s); got != want {
				t.Errorf("%s is recorded as %q, want %q", name, got, want)
			}
		}
	}
}

func TestLookups_SearchListThatEndsElsewhere(t *testing.T) {
	s, _ := startWithNames(t)
	for _, end := range []string{"printer", "scanner.corp.example", "gateway"} {
		for _, search := range []string{".short.consul", ".service.consul"} { // the second time, end is cached
			forgetLookups(s)
			label, _, _ := strings.Cut(end, ".")
			ask(t, s, label+search, "A")
			testutil.Equal(t, recorded(s), label+" not-found 1")
			ask(t, s, end, "A")
			ask(t, s, label+search, "A")
			testutil.Equal(t, recorded(s), "")
		}
	}
}

func TestLookups_ServiceAppears(t *testing.T) {
	s, c := startWithNames(t)
	ask(t, s, "paymnt.service.consul", "A")
	c.add("n1", "paymnt", "", 80)
	s.CatalogChanged([]berth.Change{{Service: "paymnt"}})
	ask(t, s, "paymnt.service.consul", "A")
	testutil.Equal(t, recorded(s), "paymnt ok 2")
}

func TestLookups_ServiceRemovedWhileAFailoverChanges(t *testing.T) {
	var failovers atomic.Value
	failovers.Store(map[string][]string{})
	s := start(t, sample(), func(cfg *Config) {
		cfg.Remote = dc2()
		cfg.Failovers = func() map[string][]string { return failovers.Load().(map[string][]string) }
	})
	ask(t, s, "removed.short.consul", "A")
	testutil.Equal(t, recorded(s), "") // it is taken for a search list's noise
	failovers.Store(map[string][]string{"web": {"dc2"}})
	s.CatalogChanged([]berth.Change{{Service: "web"}, {Service: "removed"}})
	testutil.Equal(t, recorded(s), "removed not-found 1")
}

func TestLookups_ProjectsOwnNameIsNotRecorded(t *testing.T) {
	h := newHandler(t, sample(), "paymnt.short.consul.", dns.TypeA, false, func(c *Config) {
		c.ProjectOf = func(netip.Addr, string) (string, bool) { return "shop", false }
	}).from("172.17.0.9:4000")
	h.once()
	testutil.Equal(t, recorded(h.s), "")
}

func TestLookups_OwnQueriesAreNotRecorded(t *testing.T) {
	s, _ := startWithNames(t)
	resolver := net.Resolver{PreferGo: true, Dial: func(_ context.Context, network, _ string) (net.Conn, error) {
		return lookups.ProbeConn(net.Dial(network, s.Addrs()[0]))
	}}
	for _, name := range []string{"web.service.consul.", "geo-web.query.consul."} {
		_, err := s.Resolve(t.Context(), name, "")
		testutil.NoError(t, err)
		_, err = resolver.LookupHost(t.Context(), name)
		testutil.NoError(t, err)
	}
	testutil.Equal(t, recorded(s), "")
}

func TestLookups_ReloadSwitchesThem(t *testing.T) {
	s, _ := startWithNames(t)
	for _, want := range []string{"web ok 1", "web ok 2", "", "web ok 1"} {
		cfg := *s.config.Load()
		cfg.NoLookups = want == ""
		testutil.NoError(t, s.Reload(cfg))
		ask(t, s, "web", "A")
		testutil.Equal(t, recorded(s), want)
	}
}

func TestLookups_KnownClientAndNameDoNotAllocate(t *testing.T) {
	for name, want := range map[string]string{
		"web.service.consul.": "web ok 101", "sick.": "sick no-healthy-instance 101",
		"paymnt.short.consul.": "paymnt not-found 101", "api.github.com.short.consul.": "",
	} {
		h := newHandler(t, sample(), name, dns.TypeA, true).from("172.17.0.9:4000")
		h.s.Lookups().SetOwner(h.q.Src.Addr(), lookups.Container{ID: "1", Name: "shop-1"}, time.Now())
		testutil.Equal(t, testing.AllocsPerRun(100, func() { h.once() }), 0.0)
		testutil.Equal(t, recorded(h.s), want)
	}
}

// BenchmarkLookups answers from the cache on parallel readers. With one client, they all count in the same row.
func BenchmarkLookups(b *testing.B) {
	for _, mode := range []string{"off", "one client", "a client each"} {
		b.Run(mode, func(b *testing.B) {
			first := newHandler(b, sample(), "web.service.consul.", dns.TypeA, true)
			first.s.Lookups().Switch(mode != "off", time.Now())
			var clients atomic.Int32
			b.ReportAllocs()
			b.ResetTimer()
			b.RunParallel(func(pb *testing.PB) {
				h := &handler{s: first.s, q: first.q, raw: first.raw, out: make([]byte, 0, 4096)}
				h.c = h.s.stats.reader()
				if mode == "a client each" {
					h.from(fmt.Sprintf("127.0.1.%d:4000", clients.Add(1)%256))
				}
				for pb.Next() {
					h.once()
				}
			})
		})
	}
}
