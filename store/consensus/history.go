package consensus

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Raft trusts that no leader contradicts a committed entry. After disk copies of different ages were
// put back, one does. Raft would then truncate committed entries, or take another entry with the same
// index and term for its own, and the state would differ from the leader's without a word.

// mark identifies an entry. Two histories can have the same position, but not at the same nanosecond.
type mark struct {
	Position
	appendedAt int64 // 0: not known
}

func markOf(e *raft.Log) mark {
	m := mark{Position: Position{e.Term, e.Index}}
	if !e.AppendedAt.IsZero() {
		m.appendedAt = e.AppendedAt.UnixNano()
	}
	return m
}

// markAt returns the zero mark if the log does not have the entry.
func (l *Log) markAt(index uint64) mark {
	var e raft.Log
	if index == 0 || l.logs.GetLog(index, &e) != nil {
		return mark{}
	}
	return markOf(&e)
}

// markFor returns the entry that a request continues. For a heartbeat it is the last committed one.
func (l *Log) markFor(request any) mark {
	req, ok := request.(*raft.AppendEntriesRequest)
	if !ok {
		return mark{}
	}
	if isHeartbeat(req) {
		return l.markAt(l.commitIn(req.Term))
	}
	if m := l.markAt(req.PrevLogEntry); m.Term == req.PrevLogTerm { // else a later leader has replaced it
		return m
	}
	return mark{}
}

var errDiverged = errors.New("the server has committed entries that the leader lacks, and sets its files aside")

// checkHistory refuses a leader's request that contradicts what this server knows to be committed.
// From then on it refuses all requests, and Stop sets the files aside.
func (l *Log) checkHistory(request any, e *envelope) error {
	if l.Diverged() {
		return errDiverged
	}
	if l.disk == nil { // no old copy of it can come back
		return nil
	}
	own := l.committedHistory()
	// The term is read last. A leader of this term or a later one has all that is committed.
	term := l.raft.Load().CurrentTerm()
	for _, m := range reliableMarks(request, e, term) {
		if !own.contradicts(m) {
			continue
		}
		d := &divergence{leader: leaderPosition(request)}
		d.why = fmt.Errorf("the leader at %s has another history at entry %d, and this server had committed up to %d",
			header(request).Addr, m.Index, own.committed.Index)
		if l.diverged.CompareAndSwap(nil, d) && l.opt.OnDiverged != nil {
			l.opt.OnDiverged()
		}
		return errDiverged
	}
	return nil
}

// divergence is the finding of checkHistory.
type divergence struct {
	why    error
	leader Position
}

// leaderPosition returns how far a log must reach to have all that the sender of a request knows to be committed.
// With an entry of its term a log has all of earlier terms.
func leaderPosition(request any) Position {
	if req, ok := request.(*raft.InstallSnapshotRequest); ok {
		return Position{req.Term, req.LastLogIndex}
	}
	req := request.(*raft.AppendEntriesRequest)
	return Position{req.Term, req.LeaderCommitIndex}
}

// reliableMarks lists the entries in a request that must fit every committed entry of a server in
// the given term. Of a deposed leader these are only the ones that it has committed.
func reliableMarks(request any, e *envelope, term uint64) (marks []mark) {
	switch req := request.(type) {
	case *raft.InstallSnapshotRequest:
		if req.Term >= term {
			marks = append(marks, mark{Position: Position{req.LastLogTerm, req.LastLogIndex}})
		}
	case *raft.AppendEntriesRequest:
		add := func(m mark) {
			if m.Index > 0 && (req.Term >= term || m.Index <= req.LeaderCommitIndex || isHeartbeat(req)) {
				marks = append(marks, m)
			}
		}
		if e != nil && e.mark.Index > 0 {
			add(e.mark)
		} else {
			add(mark{Position: Position{req.PrevLogTerm, req.PrevLogEntry}})
		}
		for _, entry := range req.Entries {
			add(markOf(entry))
		}
	}
	return marks
}

// history is what a server knows about its log at one moment.
type history struct {
	committed Position // the last entry that is surely committed
	snapshot  uint64   // entries up to here may be leftovers that a leader's snapshot has replaced
	last      uint64
	markAt    func(index uint64) mark
}

func (l *Log) committedHistory() history {
	h := history{last: l.raft.Load().LastIndex(), markAt: l.markAt}
	// A snapshot is recorded before its state counts as committed, so it is read after the index.
	h.committed = l.markAt(l.disk.committed()).Position
	if snap := l.disk.snaps.newest.Load(); snap != nil {
		if h.snapshot = snap.Index; snap.Index >= h.committed.Index {
			h.committed = *snap
		}
	}
	return h
}

// contradicts reports whether no log can have both m and this server's committed entries.
func (h history) contradicts(m mark) bool {
	// Terms never fall along a log.
	if c := h.committed; m.Index <= c.Index && m.Term > c.Term || m.Index >= c.Index && m.Term < c.Term {
		return true
	}
	if m.Index > h.last {
		return false
	}
	own := h.markAt(m.Index)
	if own.Term == m.Term {
		return own.appendedAt != 0 && m.appendedAt != 0 && own.appendedAt != m.appendedAt
	}
	return own.Index > h.snapshot && own.Index <= h.committed.Index
}

// Diverged reports whether a leader has contradicted this server's committed entries.
func (l *Log) Diverged() bool { return l.diverged.Load() != nil }

// divergedPrefix begins the names of directories with another history. Only an operator removes them.
const divergedPrefix = "diverged-"

// DivergedDirs lists the directories with committed entries that this server has set aside.
func (l *Log) DivergedDirs() []string {
	if l.disk == nil {
		return nil
	}
	return l.disk.dirs(divergedPrefix)
}

// giveUpHistory sets log and snapshots aside after raft has ended. Term and vote stay.
func (d *storage) giveUpHistory(found *divergence) error {
	kept, err := d.moveInto(divergedPrefix, "wal", "snapshots")
	if err != nil {
		return fmt.Errorf("%w: the files could not be set aside: %w: move %s away", found.why, err, d.opt.Dir)
	}
	d.opt.Logger.Error("this server's committed writes differ from the leader's: its files were set aside, and the other "+
		"servers send their data; was an old copy of a data directory put back?", "reason", found.why, "kept", kept)
	// Positions of the lost history say nothing about the leader's. That leader may need this server's vote again.
	return d.restart(func(f *facts) { f.Missing, f.Others, f.Partner = found.leader, max(f.Others, 1), nil })
}
