package state_test

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

func TestUndoes_OnlyAnEarlierState(t *testing.T) {
	register := func(port int, check *berth.Check) berth.CatalogOp {
		web := &berth.ServiceInstance{ID: "web", Name: "web", Port: port}
		return berth.CatalogOp{Register: &berth.Registration{Node: "a", Address: "10.0.0.1", Service: web, Check: check}}
	}
	s := state.New(nil)
	past := []*state.Reader{s.Read()}
	for _, op := range []berth.CatalogOp{
		register(80, nil),
		register(81, nil),
		register(81, &berth.Check{CheckID: "drain", Name: "drain", ServiceID: "web"}),
		{Deregister: &berth.Deregistration{Node: "a", CheckID: "drain"}},
		{Deregister: &berth.Deregistration{Node: "a", ServiceID: "web"}},
		register(80, nil),
		{Deregister: &berth.Deregistration{Node: "a"}},
		register(80, nil),
	} {
		tx, index := s.Begin(), s.Index()+1
		testutil.Equal(t, tx.Catalog(index, 0, []berth.CatalogOp{op}), []error(nil))
		tx.Commit(index)
		testutil.Equal(t, past[len(past)-1].Undoes(s.Read(), "a"), true)
		past = append(past, s.Read())
		for _, earlier := range past {
			testutil.Equal(t, s.Read().Undoes(earlier, "a"), false)
		}
	}

	restored := state.New(nil) // from a backup without the node, which the leader has added since
	tx := restored.Begin()
	tx.Catalog(20, 0, []berth.CatalogOp{{Register: &berth.Registration{Node: "a", Address: "10.0.0.1"}}})
	tx.Commit(20)
	testutil.Equal(t, restored.Read().Undoes(s.Read(), "a"), true)
}
