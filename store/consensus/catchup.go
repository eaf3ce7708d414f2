package consensus

import (
	"iter"
	"math"

	"github.com/hashicorp/raft"
)

// maxAppendBytes bounds one request, which must arrive within raftTimeout even on a slow link.
const maxAppendBytes = 1 << 20

// parts splits a request into consecutive ones of at most maxAppendBytes, or of one larger entry.
func parts(req *raft.AppendEntriesRequest) iter.Seq[*raft.AppendEntriesRequest] {
	return func(yield func(*raft.AppendEntriesRequest) bool) {
		rest := req
		for n := fitting(rest.Entries); n < len(rest.Entries); n = fitting(rest.Entries) {
			head, tail := *rest, *rest
			head.Entries, tail.Entries = rest.Entries[:n], rest.Entries[n:]
			tail.PrevLogEntry, tail.PrevLogTerm = head.Entries[n-1].Index, head.Entries[n-1].Term
			if !yield(&head) {
				return
			}
			rest = &tail
		}
		yield(rest)
	}
}

func fitting(entries []*raft.Log) int {
	size := 0
	for i, e := range entries {
		if size += len(e.Data); size > maxAppendBytes && i > 0 {
			return i
		}
	}
	return len(entries)
}

// noteFollower records after which entry the replication to a follower goes on, and in which term. A follower whose last
// request has failed is forgotten, so that a dead one does not keep the log from being trimmed.
func (l *Log) noteFollower(id raft.ServerID, at Position, follows bool) {
	if follows {
		l.followers.Store(id, at)
	} else {
		l.followers.Delete(id)
	}
}

// neededFrom returns the oldest index that a working follower of this leader needs. Without that entry, a follower that takes long
// to load a snapshot would need the next snapshot, and so on without end.
func (l *Log) neededFrom() uint64 {
	needed := uint64(math.MaxUint64)
	for _, s := range l.configuration() {
		if at, ok := l.followers.Load(s.ID); ok && at.(Position).Term == l.raft.Load().CurrentTerm() {
			needed = min(needed, at.(Position).Index)
		}
	}
	return needed
}
