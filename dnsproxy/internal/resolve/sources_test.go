package resolve

import (
	"iter"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/resolved"
	"berth/dnsproxy/wire"
	"berth/internal/dropin/dnsmasq"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// oneService is a catalog with one instance of web, which also has the name shop.lan.
type oneService struct{ View }

var web = &berth.HealthEntry{
	Node:    &berth.Node{Name: "n1", Address: "10.0.0.1"},
	Service: &berth.ServiceInstance{Name: "web", Port: 80, Meta: map[string]string{berth.MetaNames: "shop.lan."}},
}

func only[T any](match bool, item T) []T {
	if !match {
		return nil
	}
	return []T{item}
}

func (oneService) Synced() bool                             { return true }
func (oneService) Service(name string) []*berth.HealthEntry { return only(name == "web", web) }
func (oneService) Node(string) (*berth.Node, bool)          { return nil, false }
func (oneService) Named(name string) []string               { return only(name == "shop.lan.", "web") }
func (oneService) Hosts() iter.Seq[string]                  { return slices.Values([]string{"shop.lan."}) }
func (oneService) Addr(ip netip.Addr) []berth.Name {
	return only(ip.String() == "10.0.0.1", berth.Name{Node: "n1"})
}

func testOptions() *Options {
	return &Options{Datacenter: "dc1", Node: "n1", Zone: Zone{Domain: "consul", SRVWeightScale: 1}, Static: NewStatic(&StaticOptions{}, nil)}
}

// everySource returns a resolver in which each source has a name. It binds no socket, and sends nothing.
func everySource(t *testing.T) *Resolver {
	forwarder, err := forward.New(forward.Options{Log: testutil.Logger(t)})
	testutil.NoError(t, err)
	z := New(Config{Logger: testutil.Logger(t), View: func() View { return oneService{} }, Forwarder: forwarder})
	path := filepath.Join(t.TempDir(), "dnsmasq.conf")
	testutil.NoError(t, os.WriteFile(path, []byte("no-hosts\nport=0\nhost-record=tv.lan,10.0.0.8\naddress=/dev.test/10.0.0.7\n"), 0o600))
	conf, problems := dnsmasq.Load([]string{path}, dnsmasq.Agent{Domains: []string{"consul"}, Port: 8600})
	testutil.Equal(t, len(problems), 0)
	o := testOptions()
	o.Static = NewStatic(&StaticOptions{Hosts: map[string][]netip.Addr{"printer.lan": {netip.MustParseAddr("10.0.0.9")}}}, nil)
	o.Static.AddDnsmasq(conf, nil)
	o.Forward = forward.Config{Upstreams: []string{"127.0.0.2:1"}, Domains: []forward.DomainConfig{{Domain: "corp.test", Servers: []string{"127.0.0.3:1"}}}}
	o.Routes, o.Search = o.Forward, []string{"office.test"}
	o.Links = []resolved.Link{{Servers: []string{"127.0.0.4:1"}, Names: []string{"box.vpn.test"}}}
	z.Configure(NewSettings(o))
	z.CatalogChanged([]berth.Change{{All: true}})
	return z
}

func query(name string) *wire.Query {
	packed, _ := wire.PackName(name)
	q := wire.NewQuery(packed, dns.TypeA)
	q.Loopback = true
	return q
}

func TestSources_EachClaimsItsNames(t *testing.T) {
	names := map[berth.DNSSource]string{
		berth.FromSearchDomain:   "web.service.consul.office.test",
		berth.FromStatic:         "printer.lan",
		berth.FromDnsmasqRecord:  "tv.lan",
		berth.FromLoop:           "", // only the forwarder knows the name of its probe
		berth.FromReverse:        "1.0.0.10.in-addr.arpa",
		berth.FromCatalog:        "web.service.consul",
		berth.FromHostName:       "shop.lan",
		berth.FromDnsmasqRule:    "a.dev.test",
		berth.FromDomainRule:     "a.corp.test",
		berth.FromLinkName:       "box.vpn.test",
		berth.FromSpecial:        "a.localhost",
		berth.FromShortName:      "web",
		berth.FromPrivateReverse: "2.0.0.10.in-addr.arpa",
		berth.FromSiteDomain:     "a.office.test",
		berth.FromUpstream:       "example.test",
	}
	z := everySource(t)
	testutil.Equal(t, len(sources), len(names))
	for _, s := range sources {
		t.Run(string(s.name), func(t *testing.T) {
			claims := func(name string) bool {
				_, claimed := s.ask(z.newRequest(hostScope{client: true}, z.Settings(), query(name)))
				return claimed
			}
			testutil.Equal(t, claims("other.test"), s.name == berth.FromUpstream)
			if name := names[s.name]; name != "" {
				testutil.Equal(t, claims(name), true)
				testutil.Equal(t, z.Resolve(z.Settings(), query(name)).source, s.name)
			}
		})
	}
}

func TestSources_TheManualHasTheSameList(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/dns.md")
	testutil.NoError(t, err)
	var listed, asked []string
	for _, m := range regexp.MustCompile("(?m)^\\| \\d+ \\| `([a-z-]+)` \\|").FindAllSubmatch(page, -1) {
		listed = append(listed, string(m[1]))
	}
	for _, s := range sources {
		asked = append(asked, string(s.name))
	}
	testutil.Equal(t, listed, asked)
}
