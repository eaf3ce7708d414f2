package dnsproxy

import (
	"net/netip"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

func TestSearchDomain_AfterAFullName(t *testing.T) {
	c, far := newCatalog(), newCatalog()
	c.node("n1", "10.0.0.1")
	for _, service := range []string{"web", "blocked", "pinned", "consul"} {
		c.add("n1", service, "10.1.0.1", 80, tags("blue"))
	}
	far.node("n2", "10.0.0.2")
	far.add("n2", "web", "10.2.0.1", 80)
	s := start(t, c, func(cfg *Config) {
		cfg.Remote = &fakeRemote{catalog: far}
		cfg.Static.Addresses = map[string][]netip.Addr{"blocked.service.consul": nil}
		cfg.Static.Hosts = map[string][]netip.Addr{"pinned.service.consul": {netip.MustParseAddr("fd00::1")}}
	})
	expect := func(name, want string) {
		t.Helper()
		testutil.Equal(t, name+" "+addressesFor(t, s, "127.0.0.1", name+".short.consul"), name+" "+want)
	}
	expect("WEB.service.Consul", "10.1.0.1")
	expect("blue.web.service.dc1.consul", "10.1.0.1")
	expect("_web._tcp.consul", "10.1.0.1")
	expect("web.service.dc2.consul", "10.2.0.1")
	expect("n1.node.consul", "10.0.0.1")

	expect("consul", "10.1.0.1") // a service, as before
	expect("blue.consul", "10.1.0.1")
	expect("web.short.consul", "NXDOMAIN") // or a Compose project's own name could lead to the service
	expect("blocked.service.consul", "NXDOMAIN")
	expect("pinned.service.consul", "NXDOMAIN")

	expect("new.service.consul", "NXDOMAIN")
	c.add("n1", "new", "10.1.0.2", 80)
	s.CatalogChanged([]berth.Change{{Service: "new"}})
	expect("new.service.consul", "10.1.0.2")
}
