package dnsproxy

import (
	"testing"
	"time"

	"berth"
	"berth/dnsproxy/dnstest"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

func TestSharedName_OtherRecords(t *testing.T) {
	d := newOwnDomain(t, publicZone(t, wiki+". MX 1 mx.test.", wiki+". AAAA 2001:db8::1", wiki+". HTTPS 1 .",
		"_imap._tcp."+wiki+". SRV 1 1 143 mx.test.", "_acme-challenge."+wiki+". CNAME acme.test.",
		"alias.my.test. CNAME test.", "test. MX 2 mx.test."))
	for _, instances := range [][]func(*berth.HealthEntry){{label(proxied.Served)}, {label(proxied.Served, unhealthy)}, nil} {
		for _, name := range []string{wiki, "alias.my.test", "new.my.test"} {
			d.run(name, instances...)
			for _, typ := range []string{"CNAME", "SOA", "TXT"} {
				d.want(name, typ, "")
			}
		}
		d.want(wiki, "AAAA", "")
		d.want(wiki, "HTTPS", "")
		d.want(wiki, "MX", "1 mx.test.")
		d.want("alias.my.test", "MX", "2 mx.test.")
		d.want("_imap._tcp."+wiki, "SRV", "1 1 143 mx.test.")
		d.want("_acme-challenge."+wiki, "CNAME", "acme.test.")
		testutil.Equal(t, ask(t, d.Server, "new.my.test", "SOA").Ns[0].Header().Name, "test.")
		testutil.Equal(t, ask(t, d.Server, "new.my.test", "AAAA").Ns[0].Header().Name, "my.test.")
	}
}

func TestSharedName_Targets(t *testing.T) {
	d := newOwnDomain(t, publicZone(t, "docs.my.test. CNAME "+wiki+".", wiki+". A 192.0.2.1", wiki+". AAAA 2001:db8::1",
		"old.my.test. CNAME new.my.test.", "circle.my.test. CNAME circle.my.test."))
	for _, name := range []string{wiki, "new.my.test", "circle.my.test"} {
		d.run(name, label(proxied.Partly))
	}
	d.want("docs.my.test", "A", wiki+". 192.0.2.1")
	d.want("old.my.test", "A", "new.my.test. 10.0.0.1")
	ask(t, d.Server, "circle.my.test", "A")
	d.run(wiki, label(proxied.Served))
	d.want("docs.my.test", "A", wiki+". 10.0.0.1")
	d.want("docs.my.test", "AAAA", wiki+".")
	testutil.Equal(t, d.inReadLoop("docs.my.test"), true)
}

func TestSharedName_TTL(t *testing.T) {
	d := newOwnDomain(t, publicZone(t, wiki+". 600 A 192.0.2.1"))
	for _, list := range [][]domains.Domain{nil, {withLabels}} {
		d.setDomains(list...)
		testutil.Equal(t, ask(t, d.Server, wiki, "A").Answer[0].Header().Ttl <= 30, list != nil)
		testutil.Equal(t, ask(t, d.Server, "new.my.test", "A").Ns[0].Header().Ttl <= 30, list != nil)
	}
}

func TestSharedName_Undo(t *testing.T) {
	d := newOwnDomain(t, publicZone(t, wiki+". A 192.0.2.1", "gone.my.test. A 192.0.2.1", "git.my.test. A 192.0.2.1",
		"a.apps.my.test. A 192.0.2.1"))
	d.run(wiki, label(proxied.Served))
	d.run("new.my.test", label(proxied.Partly))
	d.run("gone.my.test", label(proxied.Served))
	d.run("gone.my.test")
	d.run("berth-gateway", names("*.apps.my.test."))
	d.run("git", options(names("git.my.test."), func(e *berth.HealthEntry) {
		e.Checks = []*berth.Check{{CheckID: berth.NodeHealthCheckID, Status: berth.StatusCritical}}
	}))
	d.want(wiki, "A", "10.0.0.1")
	d.want("new.my.test", "A", "10.0.0.1")

	d.setDomains(domains.Domain{Name: "my.test"})
	d.want(wiki, "A", "192.0.2.1")
	d.want("gone.my.test", "A", "192.0.2.1")
	d.want("new.my.test", "A", "NXDOMAIN")
	d.want("git.my.test", "A", "")

	d.setDomains()
	d.run("berth-gateway")
	d.want("git.my.test", "A", "192.0.2.1")
	d.want("a.apps.my.test", "A", "192.0.2.1")
}

func TestSharedName_UndoAfterRestart(t *testing.T) {
	first := newOwnDomain(t)
	first.run(wiki, label(proxied.Served))
	first.run("new.my.test", label(proxied.Partly))
	first.run("git", names("git.my.test."))
	d := newOwnDomain(t, publicZone(t, wiki+". A 192.0.2.1"), func(c *Config) {
		c.FormerHosts, c.FormerLabelHosts = first.TakenHosts()
	})
	d.want(wiki, "A", "")
	for _, each := range []*ownDomain{first, d} {
		each.setDomains(domains.Domain{Name: "my.test"})
		forStandby, _ := each.TakenHosts()
		testutil.Equal(t, forStandby, []string{"git.my.test."})
	}
	d.want(wiki, "A", "192.0.2.1")
}

func TestSharedName_Emptied(t *testing.T) {
	dead := dnstest.NewUpstream(t)
	dead.Behave(dnstest.Silent)
	for _, x := range []struct {
		upstream func(*Config)
		want     string
	}{
		{publicZone(t, wiki+". MX 1 mx.test."), ""}, {upstreams(dead), ""},
		{publicZone(t), "NXDOMAIN"}, {upstreams(), "NXDOMAIN"},
	} {
		d := newOwnDomain(t, x.upstream, func(c *Config) { c.Forward.Timeout = 2 * time.Second })
		ask(t, d.Server, wiki, "MX") // so that the result does not depend on denialWait
		d.run(wiki, label(proxied.Served, unhealthy))
		d.want(wiki, "A", x.want)
		d.run(wiki)
		d.want(wiki, "A", x.want)
	}
}

func TestSharedName_AProposalDoesNotFollowItsCNAMEToAHost(t *testing.T) {
	d := newOwnDomain(t, publicZone(t, "docs.my.test. CNAME "+wiki+".", wiki+". A 192.0.2.1"))
	d.run(wiki, label(proxied.Served))
	d.run("docs.my.test", label(proxied.Unserved))
	d.want("docs.my.test", "A", "192.0.2.1")
}

func TestTakenHosts_LiveOnesComeFirst(t *testing.T) {
	d := newOwnDomain(t)
	d.run("blog", names("blog.my.test."))
	d.run("git", names("git.my.test."))
	d.run("blog")
	all, _ := d.TakenHosts()
	testutil.Equal(t, all, []string{"git.my.test.", "blog.my.test."})
}
