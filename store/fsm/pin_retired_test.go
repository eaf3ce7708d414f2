package fsm_test

import (
	"bytes"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/store/command"
)

// The bytes are those of 0.3.0.
func TestFSM_AnEmptyPinRetiresADatacenter(t *testing.T) {
	const row = "\x82\xa7Cluster\xa0\xaaDatacenter\xa3dc2"
	const entry, record = "\x8d" + row, "\x93\x19" + row
	f := newFeeder(t)
	f.apply(f.encode(&command.Pin{Datacenter: "dc2", Cluster: "A"}))
	testutil.Equal(t, f.f.State().Read().HasRetiredDatacenter(), false)
	f.apply([]byte(entry))
	snapshot := snapshotOf(t, f.f)
	if !bytes.Contains(snapshot, []byte(record)) {
		t.Errorf("no %q in %q", record, snapshot)
	}
	restored := newFeeder(t).f
	restore(t, restored, snapshot)
	testutil.Equal(t, restored.State().Read().Pinned("dc2"), "")
	testutil.Equal(t, restored.State().Read().HasRetiredDatacenter(), true)
}
