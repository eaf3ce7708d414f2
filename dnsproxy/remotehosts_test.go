package dnsproxy

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/internal/recent"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/testkit/testutil"
)

func newSitesWithDomain(t *testing.T) *sites {
	return newSites(t, func(c *Config) {
		c.Domains = func() []domains.Domain { return []domains.Domain{withLabels} }
		c.AllowHosts, c.Forward = domains.Shared, forward.Config{LocalZones: []string{"test", "lan", "com"}}
	})
}

func TestFailover_ServiceHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSitesWithDomain(t)
		s.catalogs["dc2"].put("git", names("git.my.test. *.git.lan. bank.com. *.lan."))
		s.failOver(map[string][]string{"git": {"dc2"}})
		leadsTo := func(address string) {
			t.Helper()
			for name, want := range map[string]string{"git.my.test": address, "a.git.lan": address, "bank.com": "", "nas.lan": ""} {
				testutil.Equal(t, strings.Join(s.records(name, "A"), " "), want)
			}
		}
		leadsTo("10.2.0.1") // as after a restart
		s.CatalogChanged(s.catalogs["dc1"].put("git", names("git.my.test. *.git.lan.")))
		leadsTo("10.1.0.1")
		s.CatalogChanged(s.catalogs["dc1"].put("git"))
		leadsTo("10.2.0.1")
		time.Sleep(2 * recent.For)
		leadsTo("10.2.0.1")
		s.failOver(nil)
		leadsTo("")
	})
}

func TestFailover_ProxyLabels(t *testing.T) {
	type instances = []func(*berth.HealthEntry)
	claim, proposal := label(proxied.Served), label(proxied.Partly)
	for _, x := range []struct {
		here, there instances
		want        string
	}{
		{nil, instances{claim}, "10.2.0.1"},
		{instances{proposal}, instances{proposal, claim}, "10.2.0.2"},
		{instances{label(proxied.Served, stillRouted)}, instances{claim}, "10.2.0.1"},
		{instances{label(proxied.Served, stillRouted)}, instances{proposal}, "10.1.0.1"},
		{instances{proposal}, instances{proposal}, "10.1.0.1"},
		{nil, instances{proposal}, "10.2.0.1"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSitesWithDomain(t)
			s.catalogs["dc2"].put(wiki, x.there...)
			s.CatalogChanged(s.catalogs["dc1"].put(wiki, x.here...))
			s.failOver(map[string][]string{wiki: {"dc2"}})
			testutil.Equal(t, s.records(wiki, "A"), []string{x.want})
		})
	}
}

func TestFailover_TheStandbyKnowsTheNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSitesWithDomain(t)
		s.catalogs["dc2"].put("git", names("git.my.test. bank.com."))
		s.catalogs["dc2"].put(wiki, label(proxied.Served))
		s.catalogs["dc2"].put("new.my.test", label(proxied.Partly))
		s.catalogs["dc2"].put("down.my.test", label(proxied.Served, unhealthy))
		s.failOver(map[string][]string{"git": {"dc2"}, wiki: {"dc2"}, "new.my.test": {"dc2"}, "down.my.test": {"dc2"}})
		time.Sleep(2 * recent.For)
		all, fromLabels := s.TakenHosts()
		testutil.Equal(t, all, []string{"git.my.test.", wiki + "."})
		testutil.Equal(t, fromLabels, []string{wiki + "."})
	})
}
