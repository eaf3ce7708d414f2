package problems

import (
	"net/netip"
	"strings"
	"testing"

	"berth"
	"berth/internal/testutil"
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
	testutil.Equal(t, list[0].Kind+" "+list[0].Service+" "+strings.Join(list[0].Nodes, ","), "address-overlap web a,b")
	testutil.Equal(t, list[0].Why, "its instance on a has the address 172.18.0.2, which on b belongs to the Docker "+
		"network shop (172.18.0.0/24). DNS leaves such instances out on a, b")

	for port, want := range map[int]int{80: 0, 18080: 1} {
		for _, n := range f.Nodes {
			n.Services[0].TaggedAddresses[berth.PublishedTag] = berth.ServiceAddress{Address: "10.0.0.1", Port: port}
		}
		testutil.Equal(t, len(Evaluate(f).Problems), want)
	}
}
