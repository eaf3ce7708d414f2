package dnsproxy

import (
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/wire"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

const wiki = "wiki.my.test"

var (
	withLabels = domains.Domain{Name: "my.test", ProxyLabels: true}
	unhealthy  = status(berth.StatusCritical)
	leftAlone  = withMeta(proxied.MetaLeftAlone, "true")
)

// label makes an instance stand for its service's name in proxy labels.
func label(proof proxied.Proof, more ...func(*berth.HealthEntry)) func(*berth.HealthEntry) {
	return func(e *berth.HealthEntry) {
		e.Service.Meta = map[string]string{proxied.MetaScheme: "https", proxied.MetaProof: string(proof)}
		if proof == proxied.Served {
			e.Service.Meta[berth.MetaNames] = e.Service.Name + "."
		}
		options(more...)(e)
	}
}

func stillRouted(e *berth.HealthEntry) {
	e.Service.Meta[proxied.MetaRouted] = "true"
	e.Checks = []*berth.Check{{CheckID: berth.DockerCheckPrefix + e.Service.ID, Status: berth.StatusCritical}}
}

// put replaces the instances of a service: the first is on n1, and the second on n2.
func (c *catalog) put(service string, instances ...func(*berth.HealthEntry)) (changes []berth.Change) {
	before := c.Service(service)
	next := &catalog{nodes: c.nodes, services: map[string][]*berth.HealthEntry{}}
	for i, option := range instances {
		next.add([]string{"n1", "n2"}[i], service, "", 443, option)
	}
	c.mu.Lock()
	c.services[service] = next.services[service]
	c.mu.Unlock()
	for _, entries := range [][]*berth.HealthEntry{before, c.Service(service)} {
		for _, e := range entries {
			for name := range e.Service.DNSNames() {
				changes = append(changes, berth.Change{Host: name})
			}
		}
	}
	return append(changes, berth.Change{Service: service})
}

// ownDomain is a server to which my.test has been added.
type ownDomain struct {
	*Server
	t       *testing.T
	catalog *catalog
	list    atomic.Pointer[[]domains.Domain]
}

func newOwnDomain(t *testing.T, change ...func(*Config)) *ownDomain {
	d := &ownDomain{t: t, catalog: newCatalog()}
	d.catalog.node("n1", "10.0.0.1")
	d.catalog.node("n2", "10.0.0.2")
	d.list.Store(&[]domains.Domain{withLabels})
	d.Server = start(t, d.catalog, append(change, func(c *Config) {
		c.Domains = func() []domains.Domain { return *d.list.Load() }
	})...)
	ask(t, d.Server, "consul", "SOA") // it runs
	return d
}

func publicZone(t *testing.T, lines ...string) func(*Config) {
	return upstreams(dnstest.NewUpstream(t, append(lines, testSOA)...))
}

func (d *ownDomain) run(service string, instances ...func(*berth.HealthEntry)) {
	d.CatalogChanged(d.catalog.put(service, instances...))
}

func (d *ownDomain) setDomains(list ...domains.Domain) {
	d.list.Store(&list)
	d.CatalogChanged([]berth.Change{{Domains: true}})
}

// want compares the data of ANSWER, after the rcode if that is an error. It repeats the query for the caches.
func (d *ownDomain) want(name, typ, want string) {
	d.t.Helper()
	for _, transport := range []string{"udp", "udp", "tcp"} {
		m := ask(d.t, d.Server, name, typ, transport)
		var got []string
		if m.Rcode != dns.RcodeSuccess {
			got = append(got, dns.RcodeToString[m.Rcode])
		}
		for _, rr := range m.Answer {
			got = append(got, strings.TrimPrefix(rr.String(), rr.Header().String()))
		}
		if strings.Join(got, " ") != want {
			d.t.Errorf("%s %s over %s is %q, want %q", name, typ, transport, got, want)
			return
		}
	}
}

func (d *ownDomain) inReadLoop(name string) bool {
	raw, _ := dnstest.Message(name, "A").Pack()
	_, later := d.handle(&wire.Query{Src: thisHost}, raw, nil, d.inProcess)
	return later == nil
}

func TestProposed_OnlyWithoutAnotherAddress(t *testing.T) {
	public := publicZone(t, wiki+". A 192.0.2.1", wiki+". HTTPS 1 .", "six.my.test. AAAA 2001:db8::1",
		"mail.my.test. MX 1 mx.test.", "www.any.my.test. A 192.0.2.2")
	d := newOwnDomain(t, public, func(c *Config) {
		c.Forward.LocalZones = []string{"local.my.test"}
		c.Static.Hosts = map[string][]netip.Addr{"fixed.my.test": {netip.MustParseAddr("10.9.9.9")}}
	})
	d.run("gate", names("*.apps.my.test."))
	for _, name := range []string{"wiki", "six", "mail", "new", "*.any", "a.apps", "a.local", "fixed"} {
		d.run(name+".my.test", label(proxied.Unserved), label(proxied.Partly))
	}
	for name, address := range map[string]string{
		"wiki": "192.0.2.1", "six": "", "mail": "10.0.0.2", "new": "10.0.0.2", "a.any": "10.0.0.2", "www.any": "192.0.2.2",
		"a.apps": "10.0.0.1", "a.local": "10.0.0.2", "fixed": "10.9.9.9",
	} {
		d.want(name+".my.test", "A", address)
		testutil.Equal(t, d.inReadLoop(name+".my.test"), true)
	}
	d.want(wiki, "HTTPS", "1 .")
	d.want("_https._tcp."+wiki, "SRV", "NXDOMAIN")
	d.want("new.my.test", "MX", "")
	d.want("new.my.test", "SRV", "1 1 443 n2.node.dc1.consul.")
	d.want("_https._tcp.new.my.test", "SRV", "1 1 443 n2.node.dc1.consul.")
	testutil.Equal(t, d.ReservedHosts(), []string{"*.apps.my.test."})
}

func TestProposed_AndClaims(t *testing.T) {
	d := newOwnDomain(t, publicZone(t, wiki+". A 192.0.2.1"))
	step := func(want string, instances ...func(*berth.HealthEntry)) {
		t.Helper()
		d.run(wiki, instances...)
		d.want(wiki, "A", want)
	}
	step("192.0.2.1", label(proxied.Pending, unhealthy))
	step("10.0.0.1", label(proxied.Served), label(proxied.Partly))
	step("10.0.0.1", label(proxied.Served, stillRouted), label(proxied.Partly))
	step("10.0.0.2", label(proxied.Served, stillRouted), label(proxied.Served))
	step("192.0.2.1", label(proxied.Served, unhealthy), label(proxied.Partly))
	step("", label(proxied.Served, unhealthy))
	step("")
	step("", label(proxied.Pending, unhealthy))
	step("192.0.2.1", label(proxied.Unserved))
	step("192.0.2.1")
}

func TestProposed_UpstreamTrouble(t *testing.T) {
	t.Parallel()
	u := dnstest.NewUpstream(t, testSOA, wiki+". A 192.0.2.1")
	u.Behave(func(dns.ResponseWriter, *dns.Msg) bool {
		time.Sleep(resolve.LANTimeout + 100*time.Millisecond)
		return false
	})
	d := newOwnDomain(t, upstreams(u))
	d.run(wiki, label(proxied.Partly))
	d.want(wiki, "A", "192.0.2.1")

	u.Behave(dnstest.Silent)
	d = newOwnDomain(t, upstreams(u), func(c *Config) { c.Forward.Timeout = 200 * time.Millisecond })
	d.run(wiki, label(proxied.Partly, leftAlone))
	d.run("*.my.test", label(proxied.Partly))
	d.want("a.my.test", "A", "10.0.0.1")
	d.want(wiki, "A", "SERVFAIL")
	d.want("a.my.test", "MX", "SERVFAIL")
	testutil.Equal(t, d.inReadLoop("b.my.test"), true)

	d = newOwnDomain(t)
	d.run(wiki, label(proxied.Partly))
	d.want(wiki, "A", "10.0.0.1")
	d.want(wiki, "MX", "")
}

func TestProposed_TheFirstOfTwoHostsWithOtherPathsKeepsTheName(t *testing.T) {
	d := newOwnDomain(t)
	later := func(e *berth.HealthEntry) { e.Service.CreateIndex = 9 }
	d.run(wiki, label(proxied.Partly, withMeta(proxied.MetaPaths, "api"), later), label(proxied.Partly, withMeta(proxied.MetaPaths, "root")))
	d.want(wiki, "A", "10.0.0.2")
}

func TestProposed_IsNotServedElsewhereByAnotherAgent(t *testing.T) {
	other := newOwnDomain(t)
	other.run(wiki, label(proxied.Partly))
	d := newOwnDomain(t, func(c *Config) { c.Forward.Upstreams = other.Addrs() })
	d.run(wiki, label(proxied.Partly))
	served, err := d.ServedElsewhere(t.Context(), wiki)
	testutil.NoError(t, err)
	testutil.Equal(t, served, false)
}

func TestProposed_AnotherHostsFailureLeavesTheNameReserved(t *testing.T) {
	d := newOwnDomain(t, publicZone(t, wiki+". A 192.0.2.1"))
	broken := label(proxied.Unserved, leftAlone)
	d.run(wiki, broken, label(proxied.Served, unhealthy))
	d.want(wiki, "A", "")
	d.run(wiki, broken)
	d.want(wiki, "A", "")
	d.run(wiki, broken, broken)
	d.want(wiki, "A", "192.0.2.1")
}
