package consensus

import (
	"math"

	"github.com/hashicorp/raft"
)

// maxAppendBytes bounds one request, which must arrive within raftTimeout even on a slow link.
const maxAppendBytes = 1 << 20

// parts splits a request into consecutive ones of at most maxAppendBytes, or of one larger entry, and sends them until one fails.
func (l *Log) parts(req *raft.AppendEntriesRequest, send func(*raft.AppendEntriesRequest) (more bool, err error)) error {
	part, size := *req, 0
	part.Entries = make([]*raft.Log, 0, len(req.Entries))
	for i, e := range req.Entries {
		if e.Type == raft.LogCommand && e.Data == nil { // see rewindableLog.GetLog
			e = new(raft.Log)
			if err := l.logs.GetLog(req.Entries[i].Index, e); err != nil {
				return err
			}
		}
		if size += len(e.Data); size > maxAppendBytes && i > 0 {
			if more, err := send(new(part)); !more {
				return err
			}
			part.PrevLogEntry, part.PrevLogTerm = req.Entries[i-1].Index, req.Entries[i-1].Term
			part.Entries, size = nil, len(e.Data)
		}
		part.Entries = append(part.Entries, e)
	}
	_, err := send(&part)
	return err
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
