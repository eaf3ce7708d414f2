package dnsproxy

import (
	"net/netip"
	"sync/atomic"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

var newAddress = netip.MustParseAddr("172.20.0.2")

// newcomer is a container at newAddress, which becomes known when someone waits for it.
type newcomer struct {
	known    atomic.Bool
	networks string
	bridges  *berth.Bridges
}

func (n *newcomer) GuessNetwork(ip netip.Addr) (string, bool) {
	if ip == newAddress && n.known.Load() {
		return "front", false
	}
	return "", ip == newAddress
}

func (n *newcomer) AwaitContainer(netip.Addr) { n.known.Store(true) }

func (n *newcomer) configure(cfg *Config) {
	cfg.Newcomers, cfg.Bridges = n, func() *berth.Bridges { return n.bridges }
	cfg.Networks = func(ip netip.Addr) string {
		if ip == newAddress && n.known.Load() {
			return n.networks
		}
		return ""
	}
	cfg.Static.Hosts = map[string][]netip.Addr{"nas.lan": {netip.MustParseAddr("10.0.0.9")}}
	cfg.Static.CNAMEs = map[string]string{"www.lan": "web.service.consul"}
}

// listensIn gives an instance the port 8080 in some of the networks app and front.
func listensIn(networks ...string) func(*berth.HealthEntry) {
	addresses := map[string]string{"app": "172.21.0.5", "front": "172.22.0.5"}
	return func(e *berth.HealthEntry) {
		e.Service.TaggedAddresses = map[string]berth.ServiceAddress{}
		for _, network := range networks {
			e.Service.TaggedAddresses[berth.NetworkTag(network)] = berth.ServiceAddress{Address: addresses[network], Port: 8080}
		}
	}
}

func startForNewcomer(t *testing.T, n *newcomer) *Server {
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.add("n1", "web", "10.0.0.1", 32768, options(names("shop.lan."), listensIn("app", "front")))
	c.add("n1", "fixed", "10.0.0.1", 8080, listensIn("front"))
	c.add("n1", "elsewhere", "10.0.0.1", 32769, listensIn("app"))
	c.add("n1", "internal", "172.22.0.5", 8080, listensIn("front"))
	c.add("n1", "in-both", "172.21.0.5", 8080, listensIn("app", "front"))
	c.add("n1", "mixed", "10.0.0.1", 32770, listensIn("front"))
	c.add("n1", "mixed", "10.0.0.1", 8080, listensIn("front"))
	c.add("n1", "plain", "10.0.0.1", 5432)
	s := start(t, c, publicZone(t, "www.my.test. A 192.0.2.1"), n.configure)
	s.CatalogChanged([]berth.Change{{All: true}})
	return s
}

func TestNewcomer_WaitsOnlyForNamesThatDependOnIt(t *testing.T) {
	n := &newcomer{networks: "app"}
	s := startForNewcomer(t, n)
	for range 2 { // the second time, the responses are stored
		for _, name := range []string{"web.service.consul", "web", "web.short.consul", "shop.lan", "www.lan"} {
			n.known.Store(false)
			testutil.Equal(t, name+" "+addressesFor(t, s, "10.0.0.77", name), name+" 10.0.0.1")
			testutil.Equal(t, n.known.Load(), false)
			testutil.Equal(t, name+" "+addressesFor(t, s, "172.20.0.2", name), name+" 172.21.0.5")
		}
		n.known.Store(false)
		for name, want := range map[string]string{"www.my.test": "192.0.2.1", "nas.lan": "10.0.0.9", "localhost": "127.0.0.1"} {
			testutil.Equal(t, addressesFor(t, s, "172.20.0.2", name), want)
			testutil.Equal(t, n.known.Load(), false)
		}
	}
}

func TestNewcomer_OnTheDefaultBridgeWaitsOnlyIfItsRequestWouldFail(t *testing.T) {
	for name, want := range map[string]struct {
		address string
		waits   bool
	}{
		"web.service.consul":       {"172.22.0.5", true},
		"web":                      {"172.22.0.5", true},
		"shop.lan":                 {"172.22.0.5", true},
		"in-both.service.consul":   {"172.22.0.5", true},
		"internal.service.consul":  {"172.22.0.5", false},
		"fixed.service.consul":     {"10.0.0.1", false},
		"elsewhere.service.consul": {"10.0.0.1", false},
		"mixed.service.consul":     {"10.0.0.1", false},
		"plain.service.consul":     {"10.0.0.1", false},
		"n1.node.consul":           {"10.0.0.1", false},
	} {
		bridge := berth.Bridge{ID: "front", Name: "bridge", Range: netip.MustParsePrefix("172.20.0.0/16")}
		n := &newcomer{networks: "front", bridges: &berth.Bridges{List: []berth.Bridge{bridge}}}
		testutil.Equal(t, name+" "+addressesFor(t, startForNewcomer(t, n), "172.20.0.2", name), name+" "+want.address)
		if n.known.Load() != want.waits {
			t.Errorf("%s: want waits to be %v", name, want.waits)
		}
	}
}

func TestNewcomer_ThatStaysUnknownIsInTheNetworkOfItsAddress(t *testing.T) {
	s := startForNewcomer(t, &newcomer{})
	testutil.Equal(t, addressesFor(t, s, "172.20.0.2", "web.service.consul"), "172.22.0.5")
}

func TestNewcomer_WithoutASlotGetsWhatOthersGet(t *testing.T) {
	n := &newcomer{networks: "app"}
	s := startForNewcomer(t, n)
	s.slots.mu.Lock()
	s.slots.max = 0
	s.slots.mu.Unlock()
	testutil.Equal(t, addressesFor(t, s, "172.20.0.2", "web.service.consul"), "10.0.0.1")
	testutil.Equal(t, n.known.Load(), false)
}
