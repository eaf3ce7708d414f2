package consensus

import (
	"testing"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

func TestParts_AreSmallAndAFollowerAcceptsThem(t *testing.T) {
	log := entries{}.configure(1, "n1", "n2").grow(1, 3).grow(2, 4)
	for _, e := range log[1:] {
		e.Data = make([]byte, 400<<10)
	}
	log[5].Data = make([]byte, 2*maxAppendBytes)
	l, _ := started(t, t.TempDir())
	leader := newPeer(t, "n2", 2, l)
	var sizes []int
	for part := range parts(&raft.AppendEntriesRequest{RPCHeader: leader.header(), Term: 2, Entries: log}) {
		testutil.Equal(t, part.PrevLogEntry, part.Entries[0].Index-1)
		testutil.NoError(t, leader.request(part))
		sizes = append(sizes, len(part.Entries))
	}
	testutil.Equal(t, sizes, []int{3, 2, 1, 2})
	testutil.Equal(t, l.Progress().LastIndex, log.last().Index)
}

func TestCachedLog_IsBoundedAndForgetsRemovedEntries(t *testing.T) {
	for size, want := range map[int]int{1: cacheEntries, 400 << 10: 20, 2 * cacheBytes: 1} {
		c, data := &cachedLog{LogStore: raft.NewInmemStore()}, make([]byte, size)
		for i := range uint64(600) {
			testutil.NoError(t, c.StoreLog(&raft.Log{Index: i + 1, Data: data}))
		}
		testutil.Equal(t, len(c.newest), want)
		var e raft.Log
		for i := range uint64(600) {
			testutil.NoError(t, c.GetLog(i+1, &e))
			testutil.Equal(t, e.Index, i+1)
		}
		testutil.NoError(t, c.DeleteRange(590, 600))
		wantError(t, c.GetLog(600, &e), raft.ErrLogNotFound)
	}
}
