package store

import (
	"context"
	"time"

	"berth/internal/backoff"
	"berth/store/internal/lag"
	"berth/store/leader"
	"berth/store/replica"
)

// newFeed returns the change stream, which tells client agents how fresh this server is.
func (s *server) newFeed() *replica.Feed {
	return replica.NewFeed(replica.Server{
		State: s.state, EntryHash: s.raft.EntryHash,
		InTouch: func() bool { // a client agent of a new cluster waits until that has its mode of access control
			return s.current() && s.inTouch() && !leader.Undecided(s.state().Read())
		},
		Leader: s.leader, LeaderChanged: s.leaderChanged.Wait, LastContact: s.lastContact, Now: s.clock.Now,
	})
}

// staleGrace is how long a new server waits for a leader's latest index. After that it answers with the state it has.
const staleGrace = 30 * time.Second

func (s *server) synced() bool {
	return s.state().Index() > 0 && !s.starting()
}

// starting reports whether this server's state may still lack what it had before a restart.
func (s *server) starting() bool { return !s.current() && time.Since(s.born) <= staleGrace }

// current tells whether this server has, at some time since its start, had everything that the cluster had committed. A
// new server, or one that lost its data, learns from a leader how much that is.
func (s *server) current() bool {
	if s.caughtUp.Load() {
		return true
	}
	if !s.leads() && !(s.inTouch() && s.raft.AppliedAll()) {
		return false
	}
	s.caughtUp.Store(true)
	return true
}

// currentPoll is shorter than the pause between two samples of the lag.
const currentPoll = 25 * time.Millisecond

// noticeCurrent looks while it matters. The first stale read may come only when the leader is gone, and nothing shows any
// longer that this server had caught up.
func (s *server) noticeCurrent(ctx context.Context) error {
	for s.starting() && backoff.Sleep(ctx, currentPoll) == nil {
	}
	return nil
}

// inTouch reports whether this server has a leader and keeps up with it.
func (s *server) inTouch() bool { return s.leader() != "" && s.lastContact() < lag.Limit }

// lastContact is this server's lag: how long ago it had all that the leader had committed.
func (s *server) lastContact() time.Duration {
	if d := s.raft.LastContact(); d >= 0 {
		return max(d, s.meter.Lag(d == 0))
	}
	return replica.Never
}

func (s *server) measureLag(ctx context.Context) error {
	return s.meter.Run(ctx, lag.Config{RPC: s.rpc, Clock: s.clock, Raft: s.raft, State: s.state, Router: routeAdapter{s.router}})
}
