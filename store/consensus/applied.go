package consensus

import "github.com/hashicorp/raft"

// CommitIndex is the last index that this server knows to be committed. A follower that cannot
// store entries does not advance it.
func (l *Log) CommitIndex() uint64 {
	if r := l.raft.Load(); r != nil {
		return r.CommitIndex()
	}
	return 0
}

// Applied reports whether a machine at machineIndex has applied every command up to index.
// Neither number alone says so: raft counts an entry as applied once it is queued for the machine,
// and the machine never sees no-ops and barriers.
func (l *Log) Applied(index, machineIndex uint64) bool {
	if machineIndex >= index {
		return true
	}
	if r := l.raft.Load(); r == nil || r.AppliedIndex() < index {
		return false
	}
	for ; index > machineIndex; index-- {
		var entry raft.Log
		if l.logs.GetLog(index, &entry) != nil {
			break // the rest is in a snapshot, which the machine has
		}
		if entry.Type == raft.LogCommand {
			return false
		}
	}
	return true
}
