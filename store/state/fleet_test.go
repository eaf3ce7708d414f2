package state_test

import (
	"fmt"
	"slices"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"

	"github.com/hashicorp/go-memdb"
)

// A reader who knows the catalog at one index gets only the nodes that changed since, whatever changed on them.
func TestReader_Fleet_ChangedNodesOnly(t *testing.T) {
	b := newBox(t)
	register := func(node, service, status string) {
		t.Helper()
		testutil.NoError(t, b.tryRegister(&berth.Registration{Node: node, Address: "10.0.0.1", Service: &berth.ServiceInstance{Name: service},
			Checks: []*berth.Check{{CheckID: "c-" + service, ServiceID: service, Status: status}}}))
	}
	known := uint64(0)
	want := func(whole bool, names ...string) {
		t.Helper()
		idx, fleet := b.read().Fleet(nil, known)
		got := []string{}
		for _, n := range fleet.Nodes {
			got = append(got, n.Node.Name)
		}
		if fleet.Whole != whole || !slices.Equal(got, names) {
			t.Errorf("since %d: whole %v, %v; want %v, %v", known, fleet.Whole, got, whole, names)
		}
		known = idx
	}
	register("a", "web", "passing")
	register("b", "web", "passing")
	register("b", "db", "passing")
	want(true, "a", "b")
	want(false)
	register("b", "web", "critical")
	want(false, "b")
	b.ops(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "b", ServiceID: "db"}})
	want(false, "b")
	b.ops(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a", CheckID: "c-web"}})
	want(false, "a")
	b.ops(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "a"}})
	want(true, "b")
	want(false)

	ws := memdb.NewWatchSet()
	b.read().Fleet(ws, known)
	register("b", "web", "passing")
	if timeout := ws.Watch(nil); timeout {
		t.Error("a change did not wake the reader")
	}
}

// A reader who follows the catalog must not pay for the rows of nodes without a change.
func TestReader_Fleet_SkipsUnchangedNodes(t *testing.T) {
	b := newBox(t)
	register := func(node, port int) {
		b.register(&berth.Registration{
			Node: fmt.Sprint("n", node), Address: "10.0.0.1", Service: &berth.ServiceInstance{Name: "web", Port: port},
		})
	}
	const nodes = 200
	for node := range nodes {
		register(node, 80)
	}
	known := b.index
	register(7, 81)
	var fleet berth.Fleet
	allocations := testing.AllocsPerRun(1, func() { _, fleet = b.read().Fleet(nil, known) })
	if len(fleet.Nodes) != 1 || allocations > nodes/4 {
		t.Errorf("%d changed nodes took %.0f allocations", len(fleet.Nodes), allocations)
	}
}
