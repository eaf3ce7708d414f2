package state_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/hashicorp/go-memdb"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store/state"
)

func named(id, service, names string) *berth.ServiceInstance {
	return &berth.ServiceInstance{ID: id, Name: service, Meta: map[string]string{berth.MetaNames: names}}
}

// twoHosts has web on the nodes a and b. a is a failed server.
func twoHosts(t testing.TB) *box {
	b := newBox(t)
	failed := &berth.Check{CheckID: berth.NodeHealthCheckID, Name: berth.NodeHealthCheckName, Status: berth.StatusCritical}
	for _, r := range []*berth.Registration{
		{Node: "a", Address: "10.0.0.1", Service: named("web", "web", "old.example."), Check: failed},
		{Node: "a", Address: "10.0.0.1", Service: &berth.ServiceInstance{ID: berth.ConsulServiceID, Name: berth.ConsulServiceName}},
		{Node: "b", Address: "10.0.0.2", Service: named("web", "web", "shop.example.")},
	} {
		testutil.NoError(t, b.tryRegister(r))
	}
	return b
}

func places(s *state.Store, service string) []string {
	return plain.Each(s.View().Service(service), func(e *berth.HealthEntry) string {
		return e.Node.Name + " " + e.Node.Address + " " + e.Status()
	})
}

func TestOverlay_ReplacesANodesContentAndLeavesTheStore(t *testing.T) {
	b := twoHosts(t)
	hash, watch := b.read().Hash(), memdb.NewWatchSet()
	b.read().Service(watch, "web")

	o, differs := b.s.Overlay(
		state.NodeContent{Node: &berth.Node{Name: "A"}, Alive: true, Services: []*berth.ServiceInstance{named("api", "api", "new.example.")}},
		state.NodeContent{Node: &berth.Node{Name: "c", Address: "10.0.0.3"}, Services: []*berth.ServiceInstance{named("web", "web", "")}},
	)
	testutil.Equal(t, differs, true)
	testutil.Equal(t, places(o, "web"), []string{"b 10.0.0.2 passing", "c 10.0.0.3 passing"})
	testutil.Equal(t, places(o, "api"), []string{"a 10.0.0.1 passing"})
	testutil.Equal(t, len(o.View().Servers()), 1)
	testutil.Equal(t, slices.Sorted(o.View().Hosts()), []string{"new.example.", "shop.example."})
	testutil.Equal(t, o.View().Named("new.example."), []string{"api"})
	testutil.Equal(t, o.View().Named("old.example."), []string(nil))

	testutil.Equal(t, b.read().Hash(), hash)
	testutil.Equal(t, b.s.View().Named("old.example."), []string{"web"})
	for changed := range watch {
		select {
		case <-changed:
			t.Error("a watch of the store has fired")
		default:
		}
	}
}

func TestOverlay_GivesNoMoreThanARegistration(t *testing.T) {
	b := twoHosts(t)
	elsewhere, older := named("web", "web", ""), named("rival", "rival", "shop.example.")
	elsewhere.Node, older.CreateIndex = "b", 1
	o, _ := b.s.Overlay(state.NodeContent{
		Node:     &berth.Node{Name: "a", Address: "10.9.9.9"},
		Services: []*berth.ServiceInstance{nil, elsewhere, older, {Name: "bad", Address: "0.0.0.0"}},
		Checks: []*berth.Check{
			nil, {Node: "b", CheckID: "down", Name: "down", Status: berth.StatusCritical, ServiceID: "web"},
			{CheckID: "SERFHEALTH", Name: "forged", Status: berth.StatusPassing},
		},
	})
	testutil.Equal(t, places(o, "web"), []string{"a 10.0.0.1 critical", "b 10.0.0.2 passing"})
	testutil.Equal(t, places(o, "rival"), []string{"a 10.0.0.1 critical"})
	testutil.Equal(t, places(o, "bad"), []string(nil))
	testutil.Equal(t, o.View().Named("shop.example."), []string{"web", "rival"})
}

func TestOverlay_OfTheSameContentIsNoDifference(t *testing.T) {
	b := twoHosts(t)
	n := b.read().NodeNamed("a")
	_, differs := b.s.Overlay(state.NodeContent{Node: n.Node, Services: n.Services, Checks: n.Checks})
	testutil.Equal(t, differs, false)
}

// A large service's rows share the list of their changed entries, which the race detector watches here.
func TestOverlay_WhileTheStoreIsWritten(t *testing.T) {
	b := twoHosts(t)
	register := func(i, port int) {
		s := &berth.ServiceInstance{ID: fmt.Sprint(i), Name: "web", Port: port}
		testutil.NoError(t, b.tryRegister(&berth.Registration{Node: "b", Address: "10.0.0.2", Service: s}))
	}
	for i := range 400 {
		register(i, 1)
	}
	b.s.View().Service("web")
	var writing sync.WaitGroup
	writing.Go(func() {
		for i := range 100 {
			register(i, 2)
		}
	})
	for range 100 {
		o, _ := b.s.Overlay(state.NodeContent{Node: &berth.Node{Name: "a"}})
		testutil.Equal(t, len(o.View().Service("web")), 401)
	}
	writing.Wait()
	changed := slices.DeleteFunc(slices.Clone(b.s.View().Service("web")), func(e *berth.HealthEntry) bool { return e.Service.Port != 2 })
	testutil.Equal(t, len(changed), 100)
}
