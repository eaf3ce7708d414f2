package dnsproxy

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/internal/resolve"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// addressesFor returns the A records that a client gets, or else the response code.
func addressesFor(t *testing.T, s *Server, client, name string) string {
	t.Helper()
	query, _ := dnstest.Message(name, "A").Pack()
	var m dns.Msg
	from := netip.AddrPortFrom(netip.MustParseAddr(client), 5353)
	testutil.NoError(t, m.Unpack(s.answerTCP(t.Context(), from, query, s.inProcess)))
	var found []string
	for _, rr := range m.Answer {
		if a, ok := rr.(*dns.A); ok {
			found = append(found, a.A.String())
		}
	}
	if len(found) == 0 {
		return dns.RcodeToString[m.Rcode]
	}
	slices.Sort(found)
	return strings.Join(found, " ")
}

func TestSearchDomain_NamesServices(t *testing.T) {
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.add("n1", "web", "10.1.0.1", 80, tags("blue"))
	c.add("n1", "web", "10.1.0.2", 80)
	c.add("n1", "ingress", "10.1.0.3", 80)
	s := start(t, c)
	for name, want := range map[string]string{
		"web": "10.1.0.1 10.1.0.2", "blue.web": "10.1.0.1", "_web._blue": "10.1.0.1", "ingress": "10.1.0.3",
		"n1": "NXDOMAIN", "www.example.com": "NXDOMAIN",
	} {
		testutil.Equal(t, name+" "+addressesFor(t, s, "127.0.0.1", name+".short.consul"), name+" "+want)
	}
	testutil.Equal(t, addressesFor(t, s, "127.0.0.1", "short.consul"), "NOERROR")
}

func TestSearchDomain_TagOfAServiceNamedLikeAKeyword(t *testing.T) {
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	s := start(t, c, func(cfg *Config) { cfg.Remote = &fakeRemote{catalog: newCatalog()} })
	for _, service := range resolve.ReservedLabels {
		name := "blue." + service + ".short.consul"
		testutil.Equal(t, name+" "+addressesFor(t, s, "127.0.0.1", name), name+" NXDOMAIN")
		c.add("n1", service, "10.1.0.1", 80, tags("blue"))
		s.CatalogChanged([]berth.Change{{Service: service}})
		testutil.Equal(t, name+" "+addressesFor(t, s, "127.0.0.1", name), name+" 10.1.0.1")
	}
}

func TestOtherService_IsNotTheProjectsOwn(t *testing.T) {
	c := newCatalog()
	c.node("n2", "10.0.0.2")
	c.add("n2", "my-db", "10.1.0.1", 80, names("db.my-shop.project"))
	s := start(t, c)
	testutil.Equal(t, s.OtherService("my_db", "blog"), "my-db")
	testutil.Equal(t, s.OtherService("my-db", "my_shop"), "")
	testutil.Equal(t, s.OtherService("cache", "blog"), "")
}

func TestProjectNames_NeverComeFromTheCatalog(t *testing.T) {
	const blog, other = "172.18.0.2", "172.18.0.3"
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.add("n1", "db", "10.1.0.1", 80, names("db.shop.lan."))
	c.add("n1", "pay", "10.1.0.2", 80)
	c.add("n1", "web", "10.1.0.3", 80, names("web.blog.project"))
	c.node("n2", "10.0.0.2")
	c.add("n2", "cache", "10.1.0.4", 80, names("cache.blog.project"))
	for _, shared := range []string{"near", "far"} {
		c.add("n1", shared, "10.1.0.5", 80, names(shared+".blog.project"))
		c.add("n2", shared, "10.1.0.6", 80, names(shared+".shop.project"))
	}
	s := start(t, c, func(cfg *Config) {
		cfg.Zone.EmptyService = EmptyLastKnown
		cfg.Networks = func(netip.Addr) string { return "shared" }
		cfg.ProjectOf = func(client netip.Addr, name string) (string, bool) {
			if client.String() == blog && name != "pay" {
				return "blog", name == "near"
			}
			return "", false
		}
	})
	s.CatalogChanged([]berth.Change{{All: true}})
	for range 2 { // the second time from the cache
		for _, name := range []string{"db", "DB.short.consul", "db.shop.lan"} {
			testutil.Equal(t, addressesFor(t, s, other, name), "10.1.0.1")
			if got := addressesFor(t, s, blog, name); strings.Contains(got, "10.1.0.1") {
				t.Errorf("the project gets %s for %s", got, name)
			}
		}
		testutil.Equal(t, addressesFor(t, s, blog, "db.short.consul"), "NXDOMAIN")
		testutil.Equal(t, addressesFor(t, s, blog, "db.service.consul"), "10.1.0.1")
		testutil.Equal(t, addressesFor(t, s, blog, "web"), "10.1.0.3")           // only its own container
		testutil.Equal(t, addressesFor(t, s, blog, "near"), "10.1.0.5 10.1.0.6") // a proxy that asks directly
		testutil.Equal(t, addressesFor(t, s, blog, "far"), "NXDOMAIN")           // forwarded from another network
		testutil.Equal(t, addressesFor(t, s, blog, "cache"), "NXDOMAIN")         // another host's project of the same name
		testutil.Equal(t, addressesFor(t, s, blog, "pay"), "10.1.0.2")
		testutil.Equal(t, addressesFor(t, s, blog, "pay.short.consul"), "10.1.0.2")
	}
}

// A new network takes effect at once, for a small service and for one with pools.
func TestBridges_AnswersFollowThem(t *testing.T) {
	c := newCatalog()
	c.node("n2", "10.0.0.2")
	add := func(service, address string) {
		c.add("n2", service, address, 80, func(e *berth.HealthEntry) {
			e.Service.ID = address
			e.Service.Meta = map[string]string{berth.MetaSource: berth.SourceDocker}
			e.Service.TaggedAddresses = map[string]berth.ServiceAddress{berth.NetworkTag("far"): {Address: address, Port: 80}}
		})
	}
	add("small", "172.18.0.2")
	add("large", "172.30.0.2")
	for i := range resolve.PoolFrom {
		add("large", fmt.Sprint("172.18.0.", i+3))
	}
	var bridges atomic.Pointer[berth.Bridges]
	s := start(t, c, func(cfg *Config) { cfg.Bridges = bridges.Load })
	subnet := netip.MustParsePrefix("172.18.0.0/16")
	for range 2 {
		bridges.Store(nil)
		testutil.Equal(t, addressesFor(t, s, "127.0.0.1", "small.service.consul"), "172.18.0.2")
		testutil.Equal(t, len(strings.Fields(addressesFor(t, s, "127.0.0.1", "large.service.consul"))), resolve.PoolFrom+1)
		bridges.Store(&berth.Bridges{List: []berth.Bridge{{ID: "near", Name: "blog", Subnet: subnet, Range: subnet}}})
		testutil.Equal(t, addressesFor(t, s, "127.0.0.1", "small.service.consul"), "NXDOMAIN")
		testutil.Equal(t, addressesFor(t, s, "127.0.0.1", "large.service.consul"), "172.30.0.2")
	}
}

func TestOverlay_AnAgentWithoutAnEngineKnowsItsOwnLink(t *testing.T) {
	c := newCatalog()
	c.node("n2", "10.9.0.2")
	c.add("n2", "web", "10.0.1.5", 80, func(e *berth.HealthEntry) {
		e.Service.TaggedAddresses = map[string]berth.ServiceAddress{berth.OverlayTag: {Address: "10.0.1.5", Port: 80}}
	})
	s := start(t, c, func(cfg *Config) {
		cfg.Links = []netip.Prefix{netip.MustParsePrefix("10.0.1.0/24"), netip.MustParsePrefix("172.18.0.0/16")}
	})
	for client, want := range map[string]string{"10.0.1.9": "10.0.1.5", "172.18.0.1": "NXDOMAIN", "10.9.0.3": "NXDOMAIN"} {
		testutil.Equal(t, addressesFor(t, s, client, "web.service.consul"), want)
	}
}

func TestBridges_EachFamilyOnItsOwn(t *testing.T) {
	c := newCatalog()
	c.node("n2", "10.0.0.2")
	for service, registered := range map[string]string{"dual": "172.18.0.2", "six": "fd00:2::2"} {
		c.add("n2", service, registered, 80, func(e *berth.HealthEntry) {
			e.Service.Meta = map[string]string{berth.MetaSource: berth.SourceDocker}
			e.Service.TaggedAddresses = map[string]berth.ServiceAddress{
				berth.NetworkTag("far"): {Address: registered, Port: 80},
				"lan_ipv4":              {Address: "172.18.0.2"}, "lan_ipv6": {Address: "fd00:2::2"},
			}
		})
	}
	subnet := netip.MustParsePrefix("172.18.0.0/16")
	bridges := &berth.Bridges{List: []berth.Bridge{{ID: "near", Name: "blog", Subnet: subnet, Range: subnet}}}
	s := start(t, c, func(cfg *Config) { cfg.Bridges = func() *berth.Bridges { return bridges } })
	for _, name := range []string{"dual.service.consul", "six.service.consul"} {
		testutil.Equal(t, []int{len(ask(t, s, name, "A").Answer), len(ask(t, s, name, "AAAA").Answer)}, []int{0, 1})
	}
}

func TestBridges_ANodeOfAnotherDatacenterIsNotThisHost(t *testing.T) {
	far := newCatalog()
	far.node("n1", "10.2.0.1")
	far.add("n1", "web", "172.18.0.2", 80, func(e *berth.HealthEntry) {
		e.Service.Meta = map[string]string{berth.MetaSource: berth.SourceDocker}
		e.Service.TaggedAddresses = map[string]berth.ServiceAddress{berth.NetworkTag("far"): {Address: "172.18.0.2"}}
	})
	subnet := netip.MustParsePrefix("172.18.0.0/16")
	bridges := &berth.Bridges{List: []berth.Bridge{{ID: "near", Name: "blog", Subnet: subnet, Range: subnet}}}
	s := start(t, newCatalog(), func(cfg *Config) {
		cfg.Remote, cfg.Bridges = &fakeRemote{catalog: far}, func() *berth.Bridges { return bridges }
	})
	for _, name := range []string{"web.service.dc2.consul", "geo-web.query.consul"} {
		testutil.Equal(t, addressesFor(t, s, "127.0.0.1", name), "NXDOMAIN")
	}
}
