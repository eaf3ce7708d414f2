package fsm_test

import (
	"bytes"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/state"
)

func TestFSM_RosterIsASkippableRecordOfServers(t *testing.T) {
	f := newFeeder(t)
	f.apply(f.encode(&command.Roster{Version: 1, JSON: []byte("{}")}))
	snapshot := snapshotOf(t, f.f)
	const record = "\x94\x13" + "\x82\xa4JSON\xc4\x02{}\xa7Version\x01" // type 20 with the high bit, length, row
	if !bytes.Contains(snapshot, []byte(record)) {
		t.Errorf("no %q in %q", record, snapshot)
	}
	restored := newFeeder(t).f
	restore(t, restored, snapshot)
	testutil.Equal(t, restored.State().Read().Roster(), &state.Roster{Version: 1, JSON: []byte("{}")})
	for rec := range restored.State().Whole().CatalogRecords() {
		if rec.Roster != nil {
			t.Error("replicas get the roster")
		}
	}
}
