package userdata

import (
	"strings"
	"testing"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/join/recovery"
	"berth/internal/testkit/testutil"
	"berth/internal/text/plain"
	"berth/store/internal/statetest"
	"berth/store/state"
)

func key(name, value string, index uint64) state.Record {
	return state.Record{KV: &berth.KVEntry{Key: name, Value: []byte(value), CreateIndex: index, ModifyIndex: index}}
}

func TestLacking(t *testing.T) {
	deleted := func(name string) state.Record { return state.Record{Tombstone: &state.Tombstone{Key: name, Index: 7}} }
	semaphore := key("s/.lock", "{}", 9)
	semaphore.KV.Flags = apitypes.SemaphoreFlag
	own := statetest.With(t, key("common", "1", 5), key("changed", "2", 6), key("added", "1", 6), key("both", "own", 6),
		key("imported", "1", 6), key("outdated", "1", 4), key("deleted there", "1", 4), key("missing", "1", 4),
		key("restored there", "2", 4), deleted("deleted here"), semaphore)
	var s Server
	other := recovery.Baseline{Since: 5, Rows: s.Inventory(statetest.With(t, key("common", "1", 5), key("changed", "1", 2),
		key("both", "other", 6), key("imported", "1", 8), key("outdated", "2", 8), deleted("deleted there"),
		key("restored there", "1", 2), key("deleted here", "1", 2)))}
	in := func(file string) []string {
		return plain.Each(keyFiles(own, s.changes(own, other))[file], func(kv berth.KVEntry) string { return kv.Key })
	}
	testutil.Equal(t, in(recovery.NewKeysFile), []string{"added", "changed"})
	testutil.Equal(t, in(recovery.DisputedKeysFile), []string{"both", "missing", "restored there"})
	testutil.Equal(t, len(in(recovery.AllKeysFile)), 10)
	testutil.Equal(t, s.Lacking(own, other).String(), "1 deleted key, 3 keys")
	for since, want := range map[uint64]string{0: "9 keys", 5: "1 deletion, 4 keys", 7: "nothing"} {
		testutil.Equal(t, s.Lacking(own, recovery.Baseline{Since: since}).String(), want)
	}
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
