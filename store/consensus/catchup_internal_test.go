package consensus

import (
	"bytes"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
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
	req := &raft.AppendEntriesRequest{RPCHeader: leader.header(), Term: 2, Entries: log}
	testutil.NoError(t, l.parts(req, func(part *raft.AppendEntriesRequest) (bool, error) {
		testutil.Equal(t, part.PrevLogEntry, part.Entries[0].Index-1)
		testutil.NoError(t, leader.request(part))
		sizes = append(sizes, len(part.Entries))
		return true, nil
	}))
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

// overwritten returns a lone leader that has applied a large command many times.
func overwritten(t *testing.T, dir string, times int) (l *Log, data []byte) {
	l, _ = started(t, dir)
	testutil.Start(t, l.Run)
	testutil.NoError(t, l.Bootstrap([]Server{{"n1", l.opt.Addr, true}}))
	<-l.Leadership()
	op := berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: "k", Value: make([]byte, 400<<10)}}
	data, err := command.Encode(&command.KV{Op: op})
	testutil.NoError(t, err)
	for range times {
		_, err := l.Propose(t.Context(), data)
		testutil.NoError(t, err)
	}
	testutil.NoError(t, l.Barrier(time.Minute))
	return l, data
}

func TestParts_HaveTheDataThatRaftDoesNotHold(t *testing.T) {
	l, data := overwritten(t, t.TempDir(), 10)
	req := &raft.AppendEntriesRequest{Term: 2}
	for index := range l.Progress().LastIndex {
		req.Entries = append(req.Entries, new(raft.Log))
		testutil.NoError(t, l.rewindable.GetLog(index+1, req.Entries[index]))
	}
	whole := func(entries []*raft.Log) (n int) {
		for _, e := range entries {
			if bytes.Equal(e.Data, data) {
				n++
			}
		}
		return n
	}
	sent := 0
	send := func(part *raft.AppendEntriesRequest) (bool, error) {
		sent += whole(part.Entries)
		return true, nil
	}
	testutil.NoError(t, l.parts(req, send))
	testutil.Equal(t, sent, 10)
	testutil.Equal(t, whole(req.Entries), 0)

	testutil.NoError(t, l.logs.DeleteRange(1, 5))
	wantError(t, l.parts(req, send), raft.ErrLogNotFound)
}

func TestTrim_InMemory(t *testing.T) {
	l, data := overwritten(t, "", 200)
	eventually(t, "the log is short", func() bool {
		first, _ := l.logs.FirstIndex()
		return int(l.Progress().LastIndex-first)*len(data) < 20<<20
	})
}
