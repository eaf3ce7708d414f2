package userdata

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/internal/statetest"
	"berth/store/state"
)

func TestSince(t *testing.T) {
	rows := state.NewLoader(nil)
	for _, rec := range []state.Record{
		{KV: &berth.KVEntry{Key: "common", CreateIndex: 1, ModifyIndex: 5}},
		{KV: &berth.KVEntry{Key: "changed", CreateIndex: 1, ModifyIndex: 6}},
		{Tombstone: &state.Tombstone{Key: "deleted", Index: 7}},
		{Token: &berth.ACLToken{AccessorID: berth.NewUUID(), SecretID: "initial", ModifyIndex: 8}},
	} {
		testutil.NoError(t, rows.Add(rec))
	}
	r, s := rows.Done(8).Whole(), Server{InitialToken: "initial"}
	for index, want := range map[uint64]string{0: "2 keys", 5: "1 key, 1 deletion", 7: "nothing"} {
		testutil.Equal(t, s.Since(r, index).String(), want)
	}
	testutil.Equal(t, keysAfter(r, 5), []berth.KVEntry{{Key: "changed", CreateIndex: 1, ModifyIndex: 6}})
}

func TestKinds(t *testing.T) {
	s := Server{Node: "self", Datacenter: "dc2"}
	kinds := func(rows ...state.Record) string { return strings.Join(s.Kinds(statetest.With(t, rows...)), ", ") }
	testutil.Equal(t, kinds(), "")
	for _, tc := range statetest.UserRows {
		testutil.Equal(t, kinds(tc.Row), tc.Kind)
	}
	token := statetest.UserRows[len(statetest.UserRows)-1].Row
	testutil.Equal(t, kinds(token, state.Record{ACLSettings: &state.ACLSettings{Source: "dc1"}}), "")
	s.InitialToken = token.Token.SecretID
	testutil.Equal(t, kinds(token), "")
}
