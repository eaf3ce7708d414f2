package berth_test

import (
	"net/netip"
	"testing"

	"berth"
)

func TestWay_NeverAnAddressThatMeansSomethingElse(t *testing.T) {
	bridge := func(id, name, subnet, part string) berth.Bridge {
		s := netip.MustParsePrefix(subnet)
		return berth.Bridge{ID: id, Name: name, Subnet: s, Range: netip.MustParsePrefix(part), Gateway: s.Addr().Next()}
	}
	asker := berth.Asker{Node: "n1", Networks: "aaaaaaaaaaaa1111 podman", Bridges: &berth.Bridges{Engine: "e1", List: []berth.Bridge{
		bridge("aaaaaaaaaaaa1111", "shop_default", "172.18.0.0/16", "172.18.0.0/16"),
		bridge("2f259bab93aa1111", "podman", "10.88.0.0/16", "10.88.0.0/16"),
		bridge("cccccccccccc1111", "lan", "192.168.0.0/16", "192.168.1.0/24"),
	}}}
	// on makes a container's instance at address, which has the address own in a network.
	on := func(node, engine, address, network, own string) *berth.ServiceInstance {
		return &berth.ServiceInstance{
			Node: node, Address: address, Port: 80,
			Meta:            map[string]string{berth.MetaSource: berth.SourceDocker, berth.MetaEngine: engine},
			TaggedAddresses: map[string]berth.ServiceAddress{berth.NetworkTag(network): {Address: own, Port: 80}},
		}
	}
	tagged := func(s *berth.ServiceInstance, tag, address string, port int) *berth.ServiceInstance {
		s.TaggedAddresses[tag] = berth.ServiceAddress{Address: address, Port: port}
		return s
	}
	const withheld = ""
	for what, c := range map[string]struct {
		s      *berth.ServiceInstance
		a, srv string
	}{
		"same range":             {on("n2", "e2", "172.18.0.2", "b", "172.18.0.2"), withheld, withheld},
		"cloned engine ID":       {on("n2", "e1", "172.18.0.2", "b", "172.18.0.2"), withheld, withheld},
		"no engine ID":           {on("n2", "", "172.18.0.2", "b", "172.18.0.2"), withheld, withheld},
		"Podman's one ID":        {on("n2", "e2", "10.88.0.2", "podman", "10.88.0.2"), withheld, withheld},
		"Podman, published":      {on("n2", "e2", "10.0.0.2", "podman", "10.88.0.2"), "10.0.0.2", "10.0.0.2"},
		"bound to its gateway":   {on("n2", "e2", "172.18.0.1", "b", "172.18.0.2"), withheld, withheld},
		"own host":               {on("N1", "e1", "172.18.0.2", "b", "172.18.0.2"), "172.18.0.2", "172.18.0.2"},
		"shared engine":          {on("n2", "e1", "192.168.1.2", "cccccccccccc", "192.168.1.2"), "192.168.1.2", "192.168.1.2"},
		"routed range":           {on("n2", "e2", "172.30.0.2", "b", "172.30.0.2"), "172.30.0.2", "172.30.0.2"},
		"its part of one subnet": {on("n2", "e2", "192.168.2.2", "b", "192.168.2.2"), "192.168.2.2", "192.168.2.2"},
		"a host in a container":  {on("n2", "e2", "172.18.0.7", "b", "172.19.0.2"), "172.18.0.7", "172.18.0.7"},
		"also published": {
			tagged(on("n2", "e2", "172.18.0.2", "b", "172.18.0.2"), berth.PublishedTag, "10.0.0.2", 32768), withheld, "10.0.0.2",
		},
		"overlay": {
			tagged(on("n1", "e1", "10.0.1.2", "o", "10.0.1.2"), berth.OverlayTag, "10.0.1.2", 80), withheld, withheld,
		},
	} {
		for portKnown, want := range map[bool]string{false: c.a, true: c.srv} {
			way := func(s *berth.ServiceInstance) berth.Way { return asker.Way(s, portKnown) }
			got := withheld
			for _, s := range berth.Reachable([]*berth.ServiceInstance{c.s}, way) {
				got = way(s).Address
			}
			if got != want {
				t.Errorf("%s, SRV %v: %q, want %q", what, portKnown, got, want)
			}
		}
	}
}
