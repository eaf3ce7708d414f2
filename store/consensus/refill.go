package consensus

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// Raft looks only at the log as it is now. A server whose files were corrupt or removed lacks entries
// that it has acknowledged. Until it is refilled it never votes for itself, whatever configuration the
// refill has reached. It votes for others only as its lost log would have.

var (
	errRefilling = errors.New("this server lacks entries that it once had, and cannot lead yet")
	errNoVote    = errors.New("the server lacks entries that it once had, and the candidate may lack them too")
	errBlank     = errors.New("the server has lost its data, and must be added again as a non-voter")
)

// Raft's keys in its stable store.
const (
	keyTerm          = "CurrentTerm"
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
)

// ballots is raft's stable store. Raft counts no vote, not even its own, that it could not store.
type ballots struct {
	raft.StableStore
	log *Log
}

// SetUint64 refuses the vote of a candidate that lacks entries, and reports the time of each write to the timeouts.
func (b ballots) SetUint64(key []byte, value uint64) error {
	if string(key) == keyVoteTerm && b.log.disk.lacksEntries() {
		if r := b.log.raft.Load(); r == nil || r.State() == raft.Candidate {
			return errRefilling
		}
	}
	defer b.log.timeouts.allowFor(b.log.raft.Load(), time.Now())
	return b.StableStore.SetUint64(key, value)
}

// Get hides who got the last vote. Raft remembers that by address, and would give a second vote in
// the same term to the next server at that address.
func (b ballots) Get(key []byte) ([]byte, error) {
	if string(key) == keyVoteCandidate {
		return []byte{}, nil
	}
	return b.StableStore.Get(key)
}

// holdElections keeps a server that cannot win from trying again and again. Alone in an old
// configuration it passes its own pre-vote, and each new term would depose the leader.
func (l *Log) holdElections() {
	l.timeouts.hold(l.raft.Load(), l.disk.lacksEntries() && len(l.configuration()) > 0)
}

// checkBlank refuses to count as a voter after the loss of term and vote. Such a server could vote
// twice in a term, or help a deposed leader. So the leader removes it and adds it again, which takes a
// quorum of the others (Ongaro's thesis, section 3.8).
func (l *Log) checkBlank(e *envelope) error {
	if e != nil && !e.nonVoter && l.disk.blank() {
		return errBlank
	}
	return nil
}

// noteBlank reports a follower that has responded with errBlank. Only the text crosses the network.
func (l *Log) noteBlank(id raft.ServerID, err error) {
	if err != nil && err.Error() == errBlank.Error() && l.opt.OnBlank != nil {
		l.opt.OnBlank(string(id))
	}
}

// checkRefill refuses candidates that may lack what this server has lost. From a leader it learns
// how much that is, if it does not know.
func (l *Log) checkRefill(request any) error {
	if !l.disk.lacksEntries() {
		return nil
	}
	switch req := request.(type) {
	case *raft.AppendEntriesRequest:
		// Heartbeats have no commit index.
		if l.disk.unsure() && !isHeartbeat(req) && req.Term >= l.raft.Load().CurrentTerm() {
			return l.disk.expect(leaderPosition(req))
		}
	case *raft.RequestVoteRequest:
		return l.checkCandidate(&req.RPCHeader, Position{req.LastLogTerm, req.LastLogIndex})
	case *raft.RequestPreVoteRequest:
		return l.checkCandidate(&req.RPCHeader, Position{req.LastLogTerm, req.LastLogIndex})
	case *raft.TimeoutNowRequest:
		return errRefilling
	}
	return nil
}

// checkCandidate lets a candidate whose log ends at last through to raft. That would refuse one
// which the refill has not made a voter yet, and uses the ID for nothing else. So it gets that of a voter.
func (l *Log) checkCandidate(from *raft.RPCHeader, last Position) error {
	if !l.disk.mayLead(string(from.ID), last) {
		return errNoVote
	}
	for _, s := range l.configuration() {
		if s.Suffrage == raft.Voter {
			from.ID = []byte(s.ID)
		}
	}
	return nil
}

func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.PrevLogEntry == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
}

// Refilling reports whether this server has been in a cluster, and lacks entries that it once had.
func (l *Log) Refilling() bool { return l.disk.lacksEntries() && !l.disk.isNew() }

// missing is how far this server's log once reached, while the other servers still send the data; zero when nothing is
// missing. A new server's files may have been removed, so it lacks everything until a leader has said how much there is.
func (d *storage) missing() Position {
	if d == nil {
		return Position{}
	}
	f, _ := d.rec.now()
	return f.missing()
}

func (d *storage) lacksEntries() bool { return d.missing() != Position{} }

// mayLead reports whether a server whose log ends at last has every entry that this server helped to commit.
func (d *storage) mayLead(candidate string, last Position) bool {
	if !last.Before(d.missing()) {
		return true
	}
	// Two voters commit nothing that one of them lacks, so the rest of this server's log does not matter.
	if f, _ := d.rec.now(); f.Partner != nil && f.Partner.ID == candidate && !last.Before(f.Partner.Since) {
		return true
	}
	d.refused.Do(func() {
		d.opt.Logger.Warn("this server may lack confirmed writes, and until a leader has sent them, it votes for no "+
			"server that may lack them too: start the other servers; if they are lost for good, run `berth recover`",
			"candidate_index", last.Index)
	})
	return false
}

// unsure reports whether this server does not know how much it lacks, and needs a leader to tell it.
func (d *storage) unsure() bool {
	if d == nil {
		return false
	}
	f, _ := d.rec.now()
	return f.New
}

// isNew reports whether this server has, as far as it knows, never taken part in a cluster.
func (d *storage) isNew() bool {
	if d == nil {
		return false
	}
	f, _ := d.rec.now()
	return f.New && f.Others == 0
}

// blank reports whether this server is new, and has not even stored a term.
func (d *storage) blank() bool {
	if !d.isNew() {
		return false
	}
	term, _ := d.GetUint64([]byte(keyTerm)) // raft has read it at its start
	return term == 0
}

// expect records how far the log of a leader reaches, if this server is unsure.
func (d *storage) expect(p Position) error {
	return d.rec.change(func(f *facts) { f.New, f.Missing = false, p })
}

// complete records that this server lacks nothing: a new cluster begins, or an operator says so.
func (d *storage) complete() error {
	if !d.lacksEntries() {
		return nil
	}
	return d.expect(Position{})
}

// reachedTo records that log or snapshots reach to last, and whether nothing is missing any more.
func (d *storage) reachedTo(last Position) {
	d.rec.extend(last)
	if missing := d.missing(); missing != (Position{}) && !last.Before(missing) {
		if err := d.rec.change(func(f *facts) { f.Missing = Position{} }); err == nil {
			d.opt.Logger.Info("this server has caught up with the others, and may vote and lead", "index", last.Index)
		}
	}
}

// configured records the other voters of the newest configuration, which the log has from at on.
func (d *storage) configured(c raft.Configuration, at Position) error {
	voters := slices.DeleteFunc(slices.Clone(c.Servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || string(s.ID) == d.opt.ID
	})
	f, _ := d.rec.now()
	others, pair := len(voters), f.Partner
	switch {
	case at.Before(f.Missing): // the refill passes through a configuration of the past
		others = max(others, f.Others, 1)
	case others != 1:
		pair = nil
	case pair == nil || pair.ID != string(voters[0].ID):
		pair = &partner{ID: string(voters[0].ID), Since: at}
	}
	if f.Others == others && f.Partner == pair {
		return nil
	}
	return d.rec.change(func(f *facts) { f.Others, f.Partner, f.Shared = others, pair, true })
}
