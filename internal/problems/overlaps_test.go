package problems

import (
	"net/netip"
	"strings"
	"testing"

	"berth"
	"berth/internal/choice"
	"berth/internal/serviceurl"
	"berth/internal/testkit/testutil"
)

func TestOverlaps_OneProblemForEachService(t *testing.T) {
	f := cluster()
	for i, subnet := range []string{"172.18.0.0/16", "172.18.0.0/24", "172.30.0.0/16"} {
		n, prefix := f.Nodes[i], netip.MustParsePrefix(subnet)
		name, in := n.Node.Name, n.Services[0]
		bridge := berth.Bridge{ID: "net-" + name, Name: "shop", Subnet: prefix, Range: prefix}
		f.Reports[name].Bridges = &berth.Bridges{List: []berth.Bridge{bridge}}
		in.Node, in.Address, in.Port = name, prefix.Addr().Next().Next().String(), 80
		in.TaggedAddresses = map[string]berth.ServiceAddress{berth.NetworkTag(bridge.ID): {Address: in.Address, Port: 80}}
	}
	list := Evaluate(f).Problems
	testutil.Equal(t, len(list), 1) // pay on c has a range of its own
	testutil.Equal(t, string(list[0].Kind)+" "+list[0].Service+" "+strings.Join(list[0].Nodes, ","), "address-overlap web a,b")
	testutil.Equal(t, list[0].Why, "its instance on a has the address 172.18.0.2, which on b belongs to the Docker "+
		"network shop (172.18.0.0/24). DNS leaves such instances out on a, b")

	for port, want := range map[int]int{80: 0, 18080: 1} {
		for _, n := range f.Nodes {
			n.Services[0].TaggedAddresses[berth.PublishedTag] = berth.ServiceAddress{Address: "10.0.0.1", Port: port}
		}
		testutil.Equal(t, len(Evaluate(f).Problems), want)
	}
}

func TestOverlaps_DoctorAndExplainFitTheCase(t *testing.T) {
	const own, gateway, mode = "172.17.0.2", "172.17.0.1", "SERVICE_ADDRESS_MODE=published"
	for name, c := range map[string]struct{ address, published, want, not string }{
		"internal":            {own, "", "publish the port (-p) and use " + mode, "without"},
		"internal, published": {own, "10.0.0.1", mode + ", which registers the published port 8083", "(-p)"},
		"on a bridge":         {gateway, "", "without the address " + gateway, "SERVICE_ADDRESS_MODE"},
		"internal, on bridge": {own, gateway, "without the address " + gateway + " and use " + mode, "8083"},
	} {
		f := cluster()
		subnet := netip.MustParsePrefix("172.17.0.0/16")
		bridge := berth.Bridge{ID: "b", Subnet: subnet, Range: subnet, Gateway: netip.MustParseAddr(gateway)}
		f.Reports["b"].Bridges = &berth.Bridges{Engine: "b", List: []berth.Bridge{bridge}}
		in := f.Nodes[0].Services[0]
		in.Node, in.Address, in.Port, in.Meta[berth.MetaEngine] = "a", c.address, 8080, "a"
		in.TaggedAddresses = map[string]berth.ServiceAddress{berth.NetworkTag("a"): {Address: own, Port: 8080}}
		if c.published != "" {
			in.TaggedAddresses[berth.PublishedTag] = berth.ServiceAddress{Address: c.published, Port: 8083}
		}
		report := serviceurl.Explain(serviceurl.Input{
			Node: "b", Situation: choice.Situation{Entries: []*berth.HealthEntry{{Node: f.Nodes[0].Node, Service: in}}},
			Way: func(_ string, s *berth.ServiceInstance, portKnown bool) berth.Way {
				return berth.Asker{Node: "b", Bridges: f.Reports["b"].Bridges}.Way(s, portKnown)
			},
		})
		for _, text := range []string{f.overlaps()[0].Remedy, report.Clients[0].Why} {
			if !strings.Contains(text, c.want) || strings.Contains(text, c.not) {
				t.Errorf("%s: want %q and no %q in %q", name, c.want, c.not, text)
			}
		}
	}
}
