package store

import (
	"context"
	"slices"

	"berth/internal/signal"
	"berth/store/replica"
)

// SilentMembers returns the sorted names of the members that have not responded to this agent since it started or had
// no leader, whatever gossip says, and a channel that is closed when they change. The caller must not change the list.
func SilentMembers(s *Store) (names []string, changed <-chan struct{}) { return s.rollCall.Silent() }

// outOfContact does not rely on Leader alone: a client that followed another server still names a dead leader.
func (s *Store) outOfContact() bool {
	return s.leader() == "" || s.lastContact() > replica.StaleAfter
}

func (s *Store) callRoll(ctx context.Context) error {
	if !s.cluster.Isolated {
		s.rollCall.Run(ctx, s.outOfContact)
	}
	return nil
}

// forgetSilentLeader spares a client the timeouts of trying one dead server after the other, until ctx ends.
func (s *Store) forgetSilentLeader(ctx context.Context) error {
	for {
		silent, changed := s.rollCall.Silent()
		for _, srv := range s.cluster.Servers() {
			if slices.Contains(silent, srv.Name) && s.outOfContact() {
				s.serverGone(srv.Addr)
			}
		}
		if !signal.Await(ctx, changed) {
			return nil
		}
	}
}
