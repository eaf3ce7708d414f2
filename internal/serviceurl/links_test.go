package serviceurl

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"berth"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

func proxiesIn(catalog ...*entry) *Proxies {
	return &Proxies{OnNode: input(catalog...).OnNode, Service: func(name string) []*entry {
		return slices.DeleteFunc(slices.Clone(catalog), func(e *entry) bool { return e.Service.Name != name })
	}}
}

func withMeta(e *entry, key, value string) *entry {
	e.Service.Meta[key] = value
	return e
}

func withNames(e *entry, names string) *entry { return withMeta(e, berth.MetaNames, names) }

func withTags(e *entry, tags ...string) *entry {
	e.Service.Tags = append(e.Service.Tags, tags...)
	return e
}

func critical(e *entry) *entry { return checked(e, "proxy", berth.StatusCritical, "stopped") }

// behindProxy is a name in the proxy labels of a container.
func behindProxy(host int, container, scheme, name string, port int) *entry {
	return withMeta(withNames(with(at(host, container, port), named(name)), name+"."), proxied.MetaScheme, scheme)
}

func urlsOf(links []Link) (urls []string) {
	for _, l := range links {
		urls = append(urls, l.URL)
	}
	return urls
}

func TestURLs_BestFirst(t *testing.T) {
	const own = "http://web.service.consul:8080"
	web := func() *entry { return at(1, "a", 8080) }
	random := withTags(published(1, 2, 32768), GatewayTag)
	gateway := func(host, port int, names string) *entry {
		return withNames(with(at(host, "caddy", port), named(GatewayService)), names)
	}
	wiki := func(host int, container string) *entry { return behindProxy(host, container, "https", "wiki.lan", 443) }
	routed := func(tag string) *entry { return withTags(withNames(web(), "t.lan.=traefik"), "traefik."+tag) }
	traefik := with(at(2, "t", 80), named("traefik"))
	check := func(name string, catalog []*entry, want ...string) {
		t.Run(name, func(t *testing.T) {
			in := input(catalog...)
			in.Proxies = proxiesIn(catalog...)
			testutil.Equal(t, urlsOf(Explain(in).URLs), want)
		})
	}
	check("every kind", []*entry{
		withTags(withNames(web(), "*.w.lan. w.lan."), GatewayTag), gateway(2, 80, "*.g.lan."),
		behindProxy(1, "a", "http", "plain.lan", 8000), wiki(1, "a"),
	}, "https://wiki.lan", "http://plain.lan:8000", "http://w.lan:8080", "http://web.g.lan", own, "http://*.w.lan:8080")
	check("nothing healthy", []*entry{critical(withNames(web(), "w.lan."))})
	check("another container's name", []*entry{web(), wiki(1, "b"), wiki(2, "a")}, own)
	check("a stopped proxy", []*entry{web(), critical(wiki(1, "a"))}, own)
	check("a lost name", []*entry{web(), withNames(wiki(1, "a"), ""), wiki(2, "b")}, own)
	check("a name of one instance", []*entry{web(), withNames(at(2, "b", 81), "b.lan.")}, "http://b.lan:81")
	check("a declared protocol", []*entry{withMeta(withNames(web(), "w.lan."), "protocol", "https")}, "https://w.lan:8080", own)
	check("no tag", []*entry{web(), gateway(2, 80, "*.g.lan.")}, own)
	check("the wildcard only on 80", []*entry{random, gateway(2, 80, "*.g.lan."), gateway(2, 443, "")}, "https://web.g.lan")
	check("443 fails", []*entry{random, gateway(2, 80, "*.g.lan."), critical(gateway(2, 443, ""))}, "http://web.g.lan")
	check("443 on one host of two", []*entry{random, gateway(2, 80, "*.g.lan."), gateway(2, 443, ""), gateway(3, 80, "*.g.lan.")},
		"http://web.g.lan")
	check("other ports and domains", []*entry{
		random, gateway(2, 81, "*.g.lan. *.h.lan."), withMeta(gateway(3, 9443, "*.s.lan."), "protocol", "https"),
	}, "https://web.s.lan:9443", "http://web.g.lan:81", "http://web.h.lan:81")
	check("a central Traefik", []*entry{routed("http.routers.r.tls=false"), traefik}, "http://t.lan", own)
	check("its TLS router", []*entry{routed("http.routers.r.tls.certresolver=le"), traefik}, "https://t.lan", own)
	check("its TCP router", []*entry{routed("tcp.routers.r.tls=true"), traefik}, own)
	check("no Traefik", []*entry{routed("enable=true")}, own)
}

func TestURLs_NeverNameAnotherHost(t *testing.T) {
	in := input(withNames(at(1, "a", 80), "w.lan."))
	in.Name, in.Datacenter = "web.service.dc2.consul", "dc2"
	testutil.Equal(t, urlsOf(URLs(in)), []string{"http://web.service.dc2.consul"})
	in.Name = "example.com/.service.dc2.consul"
	testutil.Equal(t, len(URLs(in)), 0)
}

func TestURLs_OfManyServicesReadEachNodeAndProxyOnce(t *testing.T) {
	reads := 0
	proxies := &Proxies{
		Service: func(string) []*entry { reads++; return nil },
		OnNode:  func(string) []*berth.ServiceInstance { reads++; return nil },
	}
	for i := range 10 {
		in := input(withTags(at(1, fmt.Sprint(i), 80), GatewayTag), withNames(at(2, "b", 81), "t.lan.=traefik"))
		in.Proxies, in.OnNode = proxies, proxies.OnNode
		URLs(in)
	}
	testutil.Equal(t, reads, 4)
}

func explainProxied(list ...*entry) Report {
	in := input()
	in.Name, in.Entries = list[0].Service.Name+".service.consul", list
	in.Agent = &Agent{Resolver: true, DNS: netip.MustParseAddrPort("127.0.0.1:53")}
	return Explain(in)
}

func TestProxied_HasItsHostName(t *testing.T) {
	wiki := func(host int, container, scheme string, port int) *entry {
		return behindProxy(host, container, scheme, "wiki.lan", port)
	}
	r := explainProxied(wiki(1, "a", "http", 80), wiki(1, "b", "https", 443), withNames(wiki(2, "c", "https", 443), ""))
	host := r.Clients[0]
	testutil.Equal(t, []string{r.Name, host.URL}, []string{"wiki.lan", "https://wiki.lan"})
	testutil.Equal(t, host.A, []string{"10.0.0.1"})
	testutil.Equal(t, len(host.Warnings)+len(r.Notes), 0)
	testutil.Equal(t, r.Instances[2].Unhealthy != "", true)
	testutil.Equal(t, distinct(r.Snippets, func(s Snippet) string { return s.Text }),
		[]string{"curl https://wiki.lan", "dig +short @127.0.0.1 wiki.lan"})

	testutil.Equal(t, urlsOf(explainProxied(wiki(1, "a", "tls", 443)).URLs), []string{"wiki.lan:443"})
	testutil.Equal(t, len(explainProxied(wiki(1, "a", "https", 443), wiki(2, "b", "https", 8443)).URLs), 0)
	testutil.Equal(t, explainProxied(behindProxy(1, "a", "https", "*.w.lan", 443)).Snippets[0].Text, "")
}

func TestProxied_OmitsAHostThatLacksAPath(t *testing.T) {
	path := func(host int, path string) *entry {
		return withMeta(behindProxy(host, path, "https", "wiki.lan", 443), proxied.MetaPaths, path)
	}
	r := explainProxied(path(1, "app"), critical(path(1, "api")), path(2, "app"), path(2, "api"))
	testutil.Equal(t, r.URLs[0].A, []string{"10.0.0.2"})
	testutil.Equal(t, r.Instances[1].Unhealthy, "its host serves only a part of the paths that another host serves")
}
