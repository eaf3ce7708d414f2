package consensus

import (
	"testing"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

// A former leader has uncommitted entries up to or beyond the end of the snapshot that it gets.
func TestRewind_OneSnapshotIsEnough(t *testing.T) {
	common := entries{}.configure(1, "n1", "n2", "n3").grow(1, 4)
	theirs := common.grow(3, 5)
	for _, uncommitted := range []int{1, 3, 20} {
		dir := filled(t, common.grow(2, uncommitted), 5)
		l, stop := started(t, dir)
		leader := newPeer(t, "n2", 3, l)
		testutil.NoError(t, leader.install(Position{3, 8}, voters("n1", "n2", "n3")))
		testutil.NoError(t, leader.send(theirs[7], 10, theirs[8:]...))
		stop()
		l, _ = started(t, dir)
		testutil.Equal(t, l.Progress().LastIndex, uint64(10))
		testutil.Equal(t, l.Refilling(), false)
	}
}

// failingLog fails appends while full is set.
type failingLog struct {
	raft.LogStore
	full chan bool
}

func (f failingLog) StoreLogs(entries []*raft.Log) error {
	select {
	case <-f.full:
		return errRejected
	default:
		return f.LogStore.StoreLogs(entries)
	}
}

func TestRewind_AfterATruncationAndAFailedAppend(t *testing.T) {
	common := entries{}.configure(1, "n1", "n2", "n3").grow(1, 4)
	l := single(t, filled(t, common.grow(2, 5), 5))
	full := make(chan bool, 1)
	l.logs = failingLog{l.logs, full}
	testutil.NoError(t, l.Start())
	defer l.Stop()
	leader, theirs := newPeer(t, "n2", 3, l), common.grow(3, 2)
	full <- true
	wantError(t, leader.send(common.last(), 5, theirs[5:]...), errRejected)
	testutil.NoError(t, leader.send(common.last(), 7, theirs[5:]...))
	testutil.Equal(t, l.markAt(7), markOf(theirs.last()))
}

// After a failed fsync the entries are in the file, although raft was told that they are not.
func TestDisk_DropsTheEntriesOfAFailedAppend(t *testing.T) {
	for _, stored := range []uint64{0, 11} {
		dir := t.TempDir()
		d := open(t, dir)
		put(t, d, 1, stored, "stored")
		testutil.NoError(t, d.w.StoreLogs([]*raft.Log{{Index: stored + 1, Term: 1}, {Index: stored + 2, Term: 1}}))
		d.appendFailed(stored + 1)
		wantError(t, d.GetLog(stored+1, new(raft.Log)), raft.ErrLogNotFound)
		put(t, d, stored+1, stored+1, "again")
		testutil.NoError(t, d.Close())
		d = open(t, dir)
		last, err := d.LastIndex()
		testutil.NoError(t, err)
		testutil.Equal(t, last, stored+1)
		testutil.NoError(t, d.Close())
	}
}

// Raft could not remove the log when it installed the snapshot.
func TestDisk_DropsALogThatASnapshotHasReplaced(t *testing.T) {
	d := open(t, t.TempDir())
	defer d.Close()
	put(t, d, 1, 5, "old")
	snapshot(t, d, 20, 1, servers("n1", "n2"), "state")
	put(t, d, 21, 21, "new")
	first, err := d.FirstIndex()
	testutil.NoError(t, err)
	testutil.Equal(t, first, uint64(21))
}

// shortLog seems to end one entry early, as the log of a leader does that appends between two reads.
type shortLog struct{ raft.LogStore }

func (s shortLog) LastIndex() (uint64, error) {
	last, err := s.LogStore.LastIndex()
	return last - 1, err
}

// Its followers would get the stand-in in place of a write.
func TestRewind_NotAfterARequestOfAnEarlierTerm(t *testing.T) {
	l, stop := started(t, filled(t, entries{}.configure(1, "n1", "n2", "n3").grow(2, 4), 5))
	stop()
	l.disk = open(t, l.opt.Dir)
	defer l.disk.Close()
	l.logs, l.requests, l.stopped = shortLog{l.disk}, make(chan raft.RPC), make(chan struct{})
	done := make(chan struct{})
	go func() {
		defer close(done)
		l.rewind(&raft.AppendEntriesRequest{Term: 1}, &raft.AppendEntriesResponse{Term: 2})
	}()
	select {
	case rpc := <-l.requests:
		t.Error("raft was rewound")
		rpc.Respond(nil, nil)
	case <-done:
	}
}
