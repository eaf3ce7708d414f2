package dnsproxy

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/wire"
	"berth/internal/domains"
	"berth/internal/host/hostdns"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

func names(list string) func(*berth.HealthEntry) {
	return func(e *berth.HealthEntry) { e.Service.Meta = map[string]string{berth.MetaNames: list} }
}

func options(list ...func(*berth.HealthEntry)) func(*berth.HealthEntry) {
	return func(e *berth.HealthEntry) {
		for _, o := range list {
			o(e)
		}
	}
}

// TestNames_Containers has the names that people expect from Docker and Compose.
func TestNames_Containers(t *testing.T) {
	c := newCatalog()
	c.node("box", "10.0.0.1")
	c.add("box", "my-app", "10.1.1.1", 80, names("shop-web-1.container web.shop.project"))
	c.add("box", "my-app", "10.1.1.2", 80, names("shop-web-2.container web.shop.project"))
	c.add("box", "my-app", "10.1.1.3", 80, options(names("shop-web-3.container web.shop.project"), status(berth.StatusCritical)))
	c.add("box", "web", "10.1.1.5", 80, tags("blue", "v2", "traefik.enable=true"))
	c.add("box", "web", "10.1.1.6", 80, tags("blue", "v1"))
	c.add("box", "twins", "10.1.1.7", 80, tags("blue.v2"))
	c.add("box", "twins", "10.1.1.8", 80, tags("blue", "v2"))
	s := start(t, c)
	for _, x := range []Case{
		{"shop_web_1.container.consul", "A", "NOERROR aa\nan shop_web_1.container.consul. 0 A 10.1.1.1"},
		{"shop-web-1.container.dc1.consul", "A", "NOERROR aa\nan shop-web-1.container.dc1.consul. 0 A 10.1.1.1"},
		{"shop-web-1.container.dc2.consul", "A", nxdomain},
		{"shop-web-3.container.consul", "A", nxdomain},
		{"container.consul", "A", nodata},
		{"web.shop.project.consul", "A", "NOERROR aa\nan web.shop.project.consul. 0 A 10.1.1.1\nan web.shop.project.consul. 0 A 10.1.1.2"},
		{"shop.project.consul", "A", nodata},
		{"shop_web_2", "A", "NOERROR aa\nan shop_web_2. 0 A 10.1.1.2"},
		{"my_app.service.consul", "A", "NOERROR aa\nan my_app.service.consul. 0 A 10.1.1.1\nan my_app.service.consul. 0 A 10.1.1.2"},
		{"box", "A", "NOERROR aa\nan box. 0 A 10.0.0.1"},
		{"blue.v2.web.service.consul", "A", "NOERROR aa\nan blue.v2.web.service.consul. 0 A 10.1.1.5"},
		{"v3.blue.web.service.consul", "A", nxdomain},
		{"blue.v2.twins.service.consul", "A", "NOERROR aa\nan blue.v2.twins.service.consul. 0 A 10.1.1.7"},
	} {
		x.check(t, s)
	}
}

// TestNames_Hosts has names outside the catalog's domain that containers have asked for.
func TestNames_Hosts(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA, "shop.example.lan. 600 A 9.9.9.9", "green.shop.example.lan. 600 A 9.9.9.9", "other.example.lan. 600 A 9.9.9.9",
		"shop.lan. 600 A 9.9.9.9", "wpad.shop.lan. 600 A 9.9.9.9")
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	s := start(t, c, upstreams(u), func(cfg *Config) {
		cfg.Static.Hosts = map[string][]netip.Addr{"fixed.shop.lan": {netip.MustParseAddr("10.9.9.9")}}
	})
	elsewhere := func(name string) Case { return Case{name, "A", "NOERROR\nan " + name + ". 600 A 9.9.9.9"} }
	elsewhere("shop.example.lan").check(t, s) // now in the cache
	c.add("n1", "shop", "10.1.1.1", 8080, options(tags("blue"), names("shop.example.lan. *.shop.lan. front.lan.=proxy")))
	c.add("n1", "proxy", "10.1.1.9", 80)
	c.add("n1", "nginx", "10.1.1.3", 80, names("one.lan."))
	c.add("n1", "nginx", "10.1.1.4", 80, names("two.lan. *.two.lan."))
	s.CatalogChanged([]berth.Change{{Host: "shop.example.lan."}, {Host: "*.shop.lan."}, {Host: "front.lan."}, {Host: "one.lan."}, {Host: "two.lan."}, {Service: "shop"}})
	for _, x := range []Case{
		{"shop.example.lan", "A", "NOERROR aa\nan shop.example.lan. 0 A 10.1.1.1"},
		{"SHOP.example.lan", "AAAA", "NOERROR aa\nns SHOP.example.lan. 0 SOA ns.consul. hostmaster.consul. 1 3600 600 86400 0"},
		{"_http._tcp.shop.example.lan", "SRV", "NOERROR aa\nan _http._tcp.shop.example.lan. 0 SRV 1 1 8080 0a010101.addr.dc1.consul.\nar 0a010101.addr.dc1.consul. 0 A 10.1.1.1"},
		{"blue.shop.example.lan", "A", "NOERROR aa\nan blue.shop.example.lan. 0 A 10.1.1.1"},
		elsewhere("green.shop.example.lan"),
		elsewhere("other.example.lan"),
		{"a.b.shop.lan", "A", "NOERROR aa\nan a.b.shop.lan. 0 A 10.1.1.1"},
		elsewhere("shop.lan"),
		elsewhere("wpad.shop.lan"),
		{"fixed.shop.lan", "A", "NOERROR aa\nan fixed.shop.lan. 0 A 10.9.9.9"},
		{"front.lan", "A", "NOERROR aa\nan front.lan. 0 A 10.1.1.9"},
		{"one.lan", "A", "NOERROR aa\nan one.lan. 0 A 10.1.1.3"}, // not the other container of the same image
		{"a.two.lan", "A", "NOERROR aa\nan a.two.lan. 0 A 10.1.1.4"},
	} {
		x.check(t, s)
	}
	for name, hidden := range map[string]bool{"fixed.shop.lan.": true, "wpad.shop.lan.": true, "*.shop.lan.": false, "shop.example.lan.": false} {
		testutil.Equal(t, s.Hidden(name) != "", hidden)
	}
	c.mu.Lock()
	delete(c.services, "shop")
	c.mu.Unlock()
	s.CatalogChanged([]berth.Change{{All: true}})
	elsewhere("shop.example.lan").check(t, s)
}

// TestNames_HostsOfLastRun: a restarted agent has a catalog from the start, and hears of changes only.
func TestNames_HostsOfLastRun(t *testing.T) {
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.add("n1", "shop", "10.1.1.1", 8080, names("shop.example.lan."))
	Case{"shop.example.lan", "A", "NOERROR aa\nan shop.example.lan. 0 A 10.1.1.1"}.check(t, start(t, c))
}

// TestAnswer_Networks: a container gets addresses that it can reach, and the host gets published ones.
func TestAnswer_Networks(t *testing.T) {
	place := func(id, ip string, port int) func(*berth.HealthEntry) {
		return func(e *berth.HealthEntry) {
			if e.Service.TaggedAddresses == nil {
				e.Service.TaggedAddresses = map[string]berth.ServiceAddress{}
			}
			e.Service.TaggedAddresses[berth.NetworkTag(id)] = berth.ServiceAddress{Address: ip, Port: port}
		}
	}
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.node("n2", "10.0.0.2")
	c.add("n1", "internal", "172.18.0.2", 80, place("front", "172.18.0.2", 80))
	c.add("n1", "internal", "172.18.0.3", 80, place("front", "172.18.0.3", 80), place("back", "172.19.0.3", 80))
	c.add("n1", "internal", "172.19.0.4", 80, place("back", "172.19.0.4", 80))
	c.add("n1", "published", "10.0.0.1", 32768, place("front", "172.18.0.5", 80))
	c.add("n2", "published", "10.0.0.2", 32768, place("elsewhere", "172.18.0.5", 80))
	for node, ip := range map[string]string{"n1": "10.0.0.51", "n2": "10.0.0.52"} {
		c.add(node, "macvlan", ip, 80, place("lan", ip, 80), place(node, "172.21.0.2", 80), func(e *berth.HealthEntry) {
			e.Service.TaggedAddresses[berth.HostTag] = berth.ServiceAddress{Address: "172.21.0.2", Port: 80}
		})
	}
	s := start(t, c, func(cfg *Config) {
		cfg.NodeName, cfg.AdvertiseAddr = "n1", netip.MustParseAddr("10.0.0.1")
		cfg.Networks = func(ip netip.Addr) string {
			return map[string]string{"172.18.0.9": "front", "172.19.0.9": "back", "172.20.0.9": "third"}[ip.String()]
		}
	})
	answers := func(reply []byte) (out []string) {
		var m dns.Msg
		testutil.NoError(t, m.Unpack(reply))
		for _, rr := range m.Answer {
			switch rr := rr.(type) {
			case *dns.A:
				out = append(out, rr.A.String())
			case *dns.SRV:
				out = append(out, fmt.Sprintf("%s:%d", rr.Target, rr.Port))
			}
		}
		slices.Sort(out)
		return out
	}
	for _, x := range []struct{ client, name, typ, want string }{
		{"172.18.0.9", "internal", "A", "172.18.0.2 172.18.0.3"},
		{"172.19.0.9", "internal", "A", "172.19.0.3 172.19.0.4"},
		{"172.20.0.9", "internal", "A", "172.18.0.2 172.18.0.3 172.19.0.4"}, // nothing better is known
		{"10.0.0.7", "internal", "A", "172.18.0.2 172.18.0.3 172.19.0.4"},
		{"172.18.0.9", "published", "A", "172.18.0.5"}, // port 32768 of n2 cannot be known
		{"172.18.0.9", "published", "SRV", "0a000002.addr.dc1.consul.:32768 ac120005.addr.dc1.consul.:80"},
		{"127.0.0.1", "macvlan", "A", "10.0.0.52 172.21.0.2"},
		{"10.0.0.7", "macvlan", "A", "10.0.0.51 10.0.0.52"}, // another machine that asks this host
		{"10.0.0.1", "macvlan", "A", "10.0.0.52 172.21.0.2"},
		{"10.0.0.7", "published", "A", "10.0.0.1 10.0.0.2"},
		{"10.0.0.7", "published", "SRV", "0a000001.addr.dc1.consul.:32768 0a000002.addr.dc1.consul.:32768"},
	} {
		question, _ := dnstest.Message(x.name+".service.consul", x.typ).Pack()
		reply := s.answerTCP(context.Background(), netip.AddrPortFrom(netip.MustParseAddr(x.client), 5353), question, s.inProcess)
		if got := strings.Join(answers(reply), " "); got != x.want {
			t.Errorf("%s gets %s for %s %s, want %s", x.client, got, x.name, x.typ, x.want)
		}
	}
}

// Below the user's domain, a public wildcard gets only the names that no container has had.
func TestNames_NoFallThrough(t *testing.T) {
	const public = "9.9.9.9"
	want := map[string]string{ // while the containers run
		"wiki.example.com": "10.0.0.1", "shop.apps.example.org": "10.0.0.3", "any.lan": "10.0.0.3",
		"wiki.example.com.example.com": "", "shop.apps.example.org.example.org": "",
		"www.example.com": public, "wiki.example.com.au": public, "x.wiki.example.com": public,
	}
	records := []string{testSOA, `_acme-challenge.apps.example.org. 600 TXT "proof"`}
	for name := range want {
		records = append(records, name+". 600 A "+public)
	}
	serves := func(path string) func(*berth.HealthEntry) {
		return func(e *berth.HealthEntry) {
			e.Service.Meta = map[string]string{berth.MetaNames: "wiki.example.com. wiki.container",
				proxied.MetaScheme: "https", proxied.MetaPaths: path}
		}
	}
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.node("n2", "10.0.0.2")
	c.add("n1", "wiki.example.com", "10.0.0.1", 443, serves("web api"))
	c.add("n2", "wiki.example.com", "10.0.0.2", 443, serves("web"))
	c.add("n2", "wiki.example.com", "10.0.0.2", 443, serves("api"), status(berth.StatusCritical))
	c.add("n1", "berth-gateway", "10.0.0.3", 80, names("*.apps.example.org. *.lan."))
	s := start(t, c, upstreams(dnstest.NewUpstream(t, records...)), func(cfg *Config) {
		cfg.Domains = func() []domains.Domain { return []domains.Domain{{Name: "example.com", ProxyLabels: true}} }
	})
	s.CatalogChanged([]berth.Change{{All: true}}) // Resolve does not wait for Run
	resolve := func(name, recordType, want string) {
		t.Helper()
		r, err := s.Resolve(t.Context(), name, recordType)
		var got []string
		for _, a := range r.Answers {
			got = append(got, a.Data)
		}
		if strings.Join(got, " ") != want || err != nil {
			t.Errorf("%s is %q (%v), want %q", name, got, err, want)
		}
	}
	for name, address := range want {
		resolve(name, "A", address)
	}
	resolve("_acme-challenge.apps.example.org", "TXT", `"proof"`)
	resolve("wiki", "A", "")
	c.mu.Lock()
	clear(c.services)
	c.mu.Unlock()
	s.CatalogChanged([]berth.Change{{All: true}})
	for name, address := range want {
		if address != public {
			address = ""
		}
		resolve(name, "A", address)
	}
}

func TestNames_FromResolvedsLinkOnlyTargetsAreForwarded(t *testing.T) {
	u := dnstest.NewUpstream(t, testSOA, "nas.lan. 600 A 9.9.9.9")
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.add("n1", "shop", "nas.lan", 80, names("shop.lan."))
	s := start(t, c, upstreams(u))
	s.CatalogChanged([]berth.Change{{Host: "shop.lan."}})
	link := &wire.Query{Src: netip.AddrPortFrom(hostdns.LinkAddr, 9)}

	below := s.resolver.Resolve(s.resolver.Settings(), link.About(packed("none.shop.lan"), dns.TypeA))
	testutil.Equal(t, below.Response().Rcode == dns.RcodeNameError && below.Response().Once, true)
	alias := link.About(packed("shop.lan"), dns.TypeA)
	testutil.Equal(t, s.resolver.Await(t.Context(), alias, s.resolver.Resolve(s.resolver.Settings(), alias)).Response().Count(), 2)
}
