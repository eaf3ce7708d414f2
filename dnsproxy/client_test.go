package dnsproxy

import (
	"net/netip"
	"sync/atomic"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
)

// newcomer is a container at 172.20.0.2, which becomes known when someone waits for it.
type newcomer struct {
	known    atomic.Bool
	networks string
}

func (n *newcomer) GuessNetwork(ip netip.Addr) (string, bool) {
	if ip.String() != "172.20.0.2" {
		return "", false
	}
	return "front", true
}

func (n *newcomer) AwaitContainer(netip.Addr) { n.known.Store(true) }

func (n *newcomer) configure(cfg *Config) {
	cfg.Newcomers = n
	cfg.Networks = func(ip netip.Addr) string {
		if _, same := n.GuessNetwork(ip); same && n.known.Load() {
			return n.networks
		}
		return ""
	}
	cfg.Static.Hosts = map[string][]netip.Addr{"nas.lan": {netip.MustParseAddr("10.0.0.9")}}
	cfg.Static.CNAMEs = map[string]string{"www.lan": "web.service.consul"}
}

func startForNewcomer(t *testing.T, n *newcomer) *Server {
	c := newCatalog()
	c.node("n1", "10.0.0.1")
	c.add("n1", "web", "10.0.0.1", 32768, options(names("shop.lan."), func(e *berth.HealthEntry) {
		e.Service.TaggedAddresses = map[string]berth.ServiceAddress{
			berth.NetworkTag("app"): {Address: "172.21.0.5", Port: 8080}, berth.NetworkTag("front"): {Address: "172.22.0.5", Port: 8080}}
	}))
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

func TestNewcomer_ThatStaysUnknownIsInTheNetworkOfItsAddress(t *testing.T) {
	s := startForNewcomer(t, &newcomer{})
	testutil.Equal(t, addressesFor(t, s, "172.20.0.2", "web.service.consul"), "172.22.0.5")
}

func TestNewcomer_WithoutASlotGetsTheGuess(t *testing.T) {
	n := &newcomer{networks: "app"}
	s := startForNewcomer(t, n)
	s.slots.mu.Lock()
	s.slots.max = 0
	s.slots.mu.Unlock()
	testutil.Equal(t, addressesFor(t, s, "172.20.0.2", "web.service.consul"), "172.22.0.5")
	testutil.Equal(t, n.known.Load(), false)
}
