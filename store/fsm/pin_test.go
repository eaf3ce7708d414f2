package fsm_test

import (
	"bytes"
	"testing"

	"berth/internal/testkit/testutil"
	"berth/store/command"
)

func TestFSM_PinsAreStoredAsSkippableRecords(t *testing.T) {
	f := newFeeder(t)
	for _, id := range []string{"OLD", "A"} {
		f.apply(f.encode(&command.Pin{Datacenter: "dc1", Cluster: id}))
	}
	snapshot := snapshotOf(t, f.f)
	const record = "\x93\x1a" + "\x82\xa7Cluster\xa1A\xaaDatacenter\xa3dc1" // type 19 with the high bit, length, row
	if !bytes.Contains(snapshot, []byte(record)) {
		t.Errorf("no %q in %q", record, snapshot)
	}
	restored := newFeeder(t).f
	restore(t, restored, snapshot)
	testutil.Equal(t, restored.State().Read().Pinned("dc1"), "A")
	testutil.Equal(t, restored.State().Read().Pinned("dc2"), "")
}
