package state_test

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

func TestTxnReadOnly_OneWriteDecides(t *testing.T) {
	ops := []berth.TxnOp{
		{KV: &berth.KVOp{Verb: berth.KVGetTree}}, {Node: &berth.TxnNodeOp{Verb: "get"}},
	}
	testutil.Equal(t, state.TxnReadOnly(ops), true)
	for _, write := range []berth.TxnOp{
		{KV: &berth.KVOp{Verb: berth.KVSet}}, {Check: &berth.TxnCheckOp{Verb: "delete"}},
	} {
		testutil.Equal(t, state.TxnReadOnly(append(ops, write)), false)
	}
}

func TestCheckQuery_CompilesTheRegexp(t *testing.T) {
	q := &berth.PreparedQuery{Name: "q", Service: berth.ServiceQuery{Service: "web"}}
	q.Template.Type = "name_prefix_match"
	testutil.NoError(t, state.CheckQuery(q))
	if q.Template.Regexp = "("; state.CheckQuery(q) == nil {
		t.Error("a bad regular expression was accepted")
	}
}
