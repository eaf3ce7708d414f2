package consensus

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"berth"
	"berth/internal/signal"
)

// Raft's VerifyLeader also counts responses to requests that were sent before it was called, and
// those of non-voters. After a pause of the process, such responses confirm a leader that has been
// deposed. So a read waits for a round that begins after it arrived (Ongaro's thesis, section 6.4).

// leadershipPoll is how soon a round notices that this server no longer leads.
const leadershipPoll = 20 * time.Millisecond

// rounds numbers the rounds, and knows the last one that each follower has confirmed.
type rounds struct {
	number atomic.Uint64
	news   signal.Broadcast

	mu        sync.Mutex // guards the rest
	next      *round     // which arriving reads join; nil if none waits
	last      *round     // the one before it, which may still run
	confirmed map[raft.ServerID]confirmation
}

type round struct {
	done chan struct{}
	err  error
}

type confirmation struct{ term, round uint64 }

// current returns the round for which a request counts that is sent from now on.
func (r *rounds) current() uint64 { return r.number.Load() }

// confirm records that a follower has accepted a request.
func (r *rounds) confirm(id raft.ServerID, term, round uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if last := r.confirmed[id]; term < last.term || term == last.term && round <= last.round {
		return
	}
	if r.confirmed == nil {
		r.confirmed = map[raft.ServerID]confirmation{}
	}
	r.confirmed[id] = confirmation{term, round}
	r.news.Fire()
}

// hasQuorum reports whether most voters have confirmed a round. The leader self confirms every round.
func (r *rounds) hasQuorum(servers []raft.Server, self raft.ServerID, want confirmation) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	voters, confirmations := 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if s.ID == self || r.confirmed[s.ID] == want {
			confirmations++
		}
	}
	return confirmations > voters/2
}

// share runs f in the next round, once for all callers that wait for that round.
func (r *rounds) share(f func(number uint64) error) error {
	r.mu.Lock()
	next, before := r.next, r.last
	if next != nil {
		r.mu.Unlock()
		<-next.done
		return next.err
	}
	next = &round{done: make(chan struct{})}
	r.next = next
	r.mu.Unlock()
	if before != nil {
		<-before.done
	}
	r.mu.Lock()
	r.next, r.last = nil, next
	r.mu.Unlock()
	defer close(next.done)
	next.err = f(r.number.Add(1))
	return next.err
}

// Verify asks a quorum whether this server still leads. Without an error, its machine has every
// write that was acknowledged before the call.
func (l *Log) Verify() error { return l.rounds.share(l.confirmLeadership) }

func (l *Log) confirmLeadership(number uint64) error {
	r, term := l.raft.Load(), l.barrierTerm.Load()
	leads := func() bool { return l.Leads() && r.CurrentTerm() == term }
	if !leads() {
		return berth.ErrNotLeader
	}
	// This only makes raft send heartbeats at once. Its result never comes if a voter that it needs is removed meanwhile.
	r.VerifyLeader()
	for news := l.rounds.news.Wait(); leads(); news = l.rounds.news.Wait() {
		if l.rounds.hasQuorum(l.configuration(), raft.ServerID(l.opt.ID), confirmation{term, number}) {
			return nil
		}
		select {
		case <-news:
		case <-time.After(leadershipPoll):
		}
	}
	return berth.ErrNotLeader
}

// Barrier waits until the machine has applied all entries that were written before. It works only on the leader.
func (l *Log) Barrier(limit time.Duration) error {
	r := l.raft.Load()
	term := r.CurrentTerm()
	err := l.wait(r.Barrier(limit))
	// The barrier of a restore may return after that of a later term.
	for last := l.barrierTerm.Load(); err == nil && last < term; last = l.barrierTerm.Load() {
		l.barrierTerm.CompareAndSwap(last, term)
	}
	return err
}
