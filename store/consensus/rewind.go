package consensus

import (
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Raft caches the position of its last entry, and does not lower it when a snapshot replaces a longer
// log, or when the write after a truncation fails. It then looks for entries that are gone, refuses
// every append, and gets the same snapshot without end. Only a stored entry sets the cache. So rewind
// lets raft store the true last entry once more, in a log that only pretends to write.

// rewindableLog is the log as raft sees it.
type rewindableLog struct {
	raft.LogStore
	raft *atomic.Pointer[raft.Raft]
	end  atomic.Uint64 // the true last index during a rewind, else 0
}

func (w *rewindableLog) rewinds(index uint64) bool { return index != 0 && w.end.Load() == index }

// GetLog gives the last entry another term during a rewind, so that raft replaces it. It withholds the data of large applied
// commands, which raft only sends: it would hold maxBatchEntries of them for each slow follower. Log.parts reads them when due.
func (w *rewindableLog) GetLog(index uint64, into *raft.Log) error {
	if w.rewinds(index) {
		*into = raft.Log{Index: index, Type: raft.LogNoop}
		return nil
	}
	r := w.raft.Load()
	applied := r != nil && index <= r.AppliedIndex() // before the read, so that the entry is final
	err := w.LogStore.GetLog(index, into)
	if applied && into.Type == raft.LogCommand && len(into.Data) > cacheBytes/maxBatchEntries {
		into.Data = nil
	}
	return err
}

// DeleteRange removes entries at one end of the log.
func (w *rewindableLog) DeleteRange(low, high uint64) error {
	if w.rewinds(low) {
		return nil
	}
	return w.LogStore.DeleteRange(low, high)
}

// StoreLogs appends entries.
func (w *rewindableLog) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 1 && w.rewinds(entries[0].Index) {
		return nil
	}
	return w.LogStore.StoreLogs(entries)
}

// IsMonotonic makes raft remove the whole log when it installs a snapshot.
func (w *rewindableLog) IsMonotonic() bool { return true }

// rewind corrects raft's cache after it has handled a leader's request.
func (l *Log) rewind(request, response any) {
	again := &raft.AppendEntriesRequest{RPCHeader: header(request)}
	last := new(raft.Log)
	switch resp := response.(type) {
	case *raft.InstallSnapshotResponse:
		if !resp.Success {
			return
		}
		req := request.(*raft.InstallSnapshotRequest)
		again.Term = req.Term
		*last = raft.Log{Index: req.LastLogIndex, Term: req.LastLogTerm, Type: raft.LogNoop}
	case *raft.AppendEntriesResponse:
		again.Term = request.(*raft.AppendEntriesRequest).Term
		// A server that has refused the term may lead, and would replicate the stand-in. Its log may grow
		// meanwhile, so the cache is read first.
		cached := l.raft.Load().LastIndex()
		if resp.Success || resp.Term != again.Term || !l.lastEntry(last) || last.Index >= cached {
			return
		}
	default:
		return
	}
	again.Entries = []*raft.Log{last}
	l.rewindable.end.Store(last.Index)
	defer l.rewindable.end.Store(0)
	l.handle(raft.RPC{Command: again})
}

// lastEntry reads the last entry on the disk, or a stand-in for the end of the snapshot.
func (l *Log) lastEntry(into *raft.Log) bool {
	if l.disk == nil {
		return false // its writes never fail
	}
	index, err := l.logs.LastIndex()
	if snap := l.disk.snaps.newest.Load(); err == nil && snap != nil && snap.Index > index {
		*into = raft.Log{Index: snap.Index, Term: snap.Term, Type: raft.LogNoop}
		return true
	}
	return err == nil && l.logs.GetLog(index, into) == nil
}
