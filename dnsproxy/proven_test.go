package dnsproxy

import (
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/internal/recent"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

var withProof = domains.Domain{Name: "my.test", ProxyLabels: true, Proof: true}

func newProvenDomain(t *testing.T, change ...func(*Config)) *ownDomain {
	d := newOwnDomain(t, change...)
	d.list.Store(&[]domains.Domain{withProof})
	d.CatalogChanged([]berth.Change{{All: true}})
	return d
}

func TestProven_AnAliasKeepsItsAddress(t *testing.T) {
	d := newProvenDomain(t, publicZone(t, wiki+". A 192.0.2.1", wiki+". MX 1 mx.test.", "git.my.test. A 192.0.2.1",
		"docs.my.test. CNAME "+wiki+".", "help.my.test. CNAME docs.my.test.",
		"old.my.test. CNAME new.my.test.", "code.my.test. CNAME git.my.test."))
	for _, instances := range [][]func(*berth.HealthEntry){{label(proxied.Served)}, {label(proxied.Served, unhealthy)}, nil} {
		d.run(wiki, instances...)
		for _, alias := range []string{"docs.my.test", "help.my.test"} { // no response tells a cache of wiki
			d.want(alias, "A", "192.0.2.1")
			d.want(alias, "AAAA", "")
			d.want(alias, "HTTPS", "")
			d.want(alias, "MX", "1 mx.test.")
		}
	}
	d.run("docs.my.test", label(proxied.Served))
	d.want("docs.my.test", "A", "10.0.0.1")
	d.run("new.my.test", label(proxied.Served))
	d.want("old.my.test", "A", "new.my.test. 10.0.0.1")
	d.run("git", names("git.my.test."))
	d.want("code.my.test", "A", "git.my.test. 10.0.0.1")
}

func TestProven_AWildcardTakesOnlyFreeNames(t *testing.T) {
	d := newProvenDomain(t, publicZone(t, "blog.my.test. CNAME pages.test.", "pages.test. A 192.0.2.1",
		"six.my.test. AAAA 2001:db8::1", "a.apps.my.test. A 192.0.2.2"))
	for free, instances := range map[string][]func(*berth.HealthEntry){"10.0.0.1": {label(proxied.Served)}, "NXDOMAIN": nil} {
		d.run("*.my.test", label(proxied.Served))
		d.run("*.my.test", instances...)
		d.want("free.my.test", "A", free)
		d.want("blog.my.test", "A", "pages.test. 192.0.2.1")
		d.want("blog.my.test", "CNAME", "pages.test.")
		d.want("six.my.test", "A", "")
		forStandby, _ := d.TakenHosts()
		testutil.Equal(t, len(forStandby), 0)
	}
	d.run("*.apps.my.test", label(proxied.Served))
	d.want("a.apps.my.test", "A", "192.0.2.2")
	d.setDomains(withProof, domains.Domain{Name: "apps.my.test", ProxyLabels: true})
	d.want("a.apps.my.test", "A", "10.0.0.1")
	d.setDomains(withProof)
	d.run("*.apps.my.test")
	d.want("a.apps.my.test", "A", "192.0.2.2")
}

func TestProven_ANameBelowAWildcardDoesNotFallThrough(t *testing.T) {
	d := newProvenDomain(t, publicZone(t, wiki+". A 192.0.2.1"))
	d.run("*.my.test", label(proxied.Served))
	d.run(wiki, label(proxied.Served))
	d.run(wiki)
	d.want(wiki, "A", "10.0.0.1")
}

func TestProven_AWildcardNeedsNoUpstream(t *testing.T) {
	dead := dnstest.NewUpstream(t)
	dead.Behave(dnstest.Silent)
	d := newProvenDomain(t, upstreams(dead), func(c *Config) { c.Forward.Timeout = 200 * time.Millisecond })
	for _, each := range []*ownDomain{d, newProvenDomain(t)} {
		each.run("*.my.test", label(proxied.Served))
		each.want("a.my.test", "A", "10.0.0.1")
	}
	testutil.Equal(t, d.inReadLoop("b.my.test"), true)
}

func TestProven_TakesNoNameOnlyToEmptyIt(t *testing.T) {
	drained := func(e *berth.HealthEntry) {
		e.Checks = []*berth.Check{{CheckID: berth.NodeMaintenanceCheckID, Status: berth.StatusCritical}}
	}
	public := publicZone(t, wiki+". A 192.0.2.1")
	for _, fault := range []func(*berth.HealthEntry){unhealthy, drained, status(berth.StatusWarning)} {
		onlyPassing := func(c *Config) { c.Zone.OnlyPassing = true }
		d := newProvenDomain(t, public, onlyPassing)
		step := func(want string, more ...func(*berth.HealthEntry)) {
			t.Helper()
			d.catalog.put(wiki, label(proxied.Served, more...))
			d.CatalogChanged([]berth.Change{{Service: wiki}})
			d.want(wiki, "A", want)
			next := newProvenDomain(t, public, onlyPassing, func(c *Config) { c.FormerHosts, c.FormerLabelHosts = d.TakenHosts() })
			next.run(wiki, label(proxied.Served, more...))
			next.want(wiki, "A", want)
		}
		d.run(wiki, label(proxied.Served, fault))
		step("192.0.2.1", fault)
		step("10.0.0.1")
		step("", fault)
	}
}

func TestProven_AnUndoEndsTheReservationForGood(t *testing.T) {
	for _, meanwhile := range [][]func(*berth.HealthEntry){nil, {label(proxied.Served, unhealthy)}} {
		d := newProvenDomain(t, publicZone(t, wiki+". A 192.0.2.1"))
		d.run(wiki, label(proxied.Served))
		d.run(wiki, meanwhile...)
		d.setDomains()
		d.setDomains(withProof)
		d.want(wiki, "A", "192.0.2.1")
	}
}

func TestProven_ALogsHistoryReservesNothing(t *testing.T) {
	d := newProvenDomain(t, publicZone(t, wiki+". A 192.0.2.1", "git.my.test. A 192.0.2.1"))
	replaying := func(on bool) {
		d.catalog.mu.Lock()
		defer d.catalog.mu.Unlock()
		d.catalog.unsynced = on
	}
	replaying(true)
	d.run(wiki, label(proxied.Served))
	d.run(wiki, label(proxied.Served, unhealthy))
	d.run("git", names("git.my.test."))
	d.run("git")
	replaying(false)
	d.CatalogChanged([]berth.Change{{All: true}})
	d.want(wiki, "A", "192.0.2.1")
	d.want("git.my.test", "A", "192.0.2.1")
}

func TestProven_APathDoesNotTakeTheWholeName(t *testing.T) {
	d := newProvenDomain(t, publicZone(t, wiki+". A 192.0.2.1"))
	serves := func(path string) func(*berth.HealthEntry) {
		return label(proxied.Served, withMeta(proxied.MetaPaths, proxied.EncodePaths([]string{path})))
	}
	d.run("new.my.test", serves("/api"))
	d.want("new.my.test", "A", "10.0.0.1")
	d.run(wiki, serves("/api"), label(proxied.Partly))
	d.want(wiki, "A", "192.0.2.1")
	d.run(wiki, serves("/api"), options(serves(""), unhealthy))
	d.want(wiki, "A", "192.0.2.1")
	d.run(wiki, serves(""))
	d.want(wiki, "A", "10.0.0.1")
	d.run(wiki, serves("/api")) // while the root's container is recreated
	d.want(wiki, "A", "10.0.0.1")
}

func TestProven_AddingTheDomainAgainFreesNoName(t *testing.T) {
	d := newProvenDomain(t, publicZone(t, wiki+". A 192.0.2.1"))
	d.run(wiki, label(proxied.Served))
	d.run(wiki)
	d.setDomains(withProof)
	d.want(wiki, "A", "")
}

func TestProven_APathDoesNotKeepANameForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSites(t, func(c *Config) { c.Domains = func() []domains.Domain { return []domains.Domain{withProof} } })
		api := label(proxied.Served, withMeta(proxied.MetaPaths, "api"))
		s.CatalogChanged(s.catalogs["dc1"].put(wiki, label(proxied.Served)))
		s.CatalogChanged(s.catalogs["dc1"].put(wiki, api))
		for _, want := range []int{1, 0} {
			forStandby, _ := s.TakenHosts()
			testutil.Equal(t, len(forStandby), want)
			testutil.Equal(t, len(s.ReservedHosts()), want)
			time.Sleep(recent.For)
		}
	})
}

func TestProven_ALapsedHostYieldsOnlyToOneThatPasses(t *testing.T) {
	lapse := func(e *berth.HealthEntry) { e.Service.Meta[proxied.MetaUnproven] = "it responds with 404" }
	lapsed := label(proxied.Served, lapse)
	d := newProvenDomain(t, publicZone(t, wiki+". A 192.0.2.1"))
	for _, other := range []func(*berth.HealthEntry){label(proxied.Served, unhealthy), label(proxied.Served, stillRouted), label(proxied.Partly)} {
		d.run(wiki, lapsed, label(proxied.Served))
		d.want(wiki, "A", "10.0.0.2")
		d.run(wiki, lapsed, other)
		d.want(wiki, "A", "10.0.0.1")
	}
	d.run(wiki, lapsed, lapsed)
	testutil.Equal(t, addressesFor(t, d.Server, "127.0.0.1", wiki), "10.0.0.1 10.0.0.2")
}
