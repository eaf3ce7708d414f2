package store

import (
	"context"
	"slices"
	"time"

	"berth"
	"berth/internal/problems"
)

// announceDisk tells the other agents whether this server can write. It uses gossip, because reports need a leader. A
// leader that cannot write steps down, so a working cluster needs no timer.
func (s *server) announceDisk(ctx context.Context) error {
	for {
		changed, unwritable := s.leaderChanged.Wait(), s.raft.Unwritable()
		s.announcer.AnnounceUnwritable(unwritable)
		var again <-chan time.Time
		if unwritable || !s.knowsLeader() {
			again = time.After(time.Second)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-again:
		}
	}
}

// whyUnwritable names the servers that cannot write, with the remedy; "" if there are none.
func whyUnwritable(members []berth.Member) string {
	if names := problems.UnwritableServers(members); len(names) > 0 {
		return problems.WhyUnwritable(names) + ". " + problems.UnwritableRemedy
	}
	return ""
}

// refuseUnwritable refuses a recovery on a server that cannot write, or if only such servers are left.
func (s *Store) refuseUnwritable() error {
	members := s.directory.LAN.Members()
	names := problems.UnwritableServers(members)
	if slices.Contains(names, s.self.NodeName) || len(names) > 0 && len(names) >= len(s.directory.AliveServers()) {
		return berth.Invalid(whyUnwritable(members))
	}
	return nil
}
