package userdata

import (
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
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
