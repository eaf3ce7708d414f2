package store

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"berth"
	"berth/internal/signal"
	"berth/store/consensus"
	"berth/store/internal/quorum"
)

// quorumRule decides whether a vote may end.
func (s *server) quorumRule() quorum.Rule {
	return quorum.Rule{
		Peers: operations{s}.members,
		Name:  func(id string) string { return cmp.Or(s.serverNames()[id], "the voter "+id+" (see `berth doctor`)") },
		Progress: func(ctx context.Context, p consensus.Server) consensus.Progress {
			if p.ID == s.self.ID {
				return s.raft.Progress()
			}
			progress, _ := s.progressAt(ctx, cmp.Or(s.directory.AddressOf(p.ID), p.Addr)) // a voter may be outside gossip
			return progress
		},
	}
}

// progressAt asks a server how far its log goes, for 2 s at most.
func (s *server) progressAt(ctx context.Context, addr string) (p consensus.Progress, err error) {
	err = s.rpc.CallJSON(ctx, http.MethodGet, addr, "/internal/store/stats", nil, &p, 2*time.Second)
	return p, err
}

// serverNames has the servers' names by their IDs. A peer of raft that it lacks belongs to no host.
func (s *server) serverNames() map[string]string {
	names := map[string]string{}
	for _, n := range s.state().View().Servers() { // gossip may have reaped it
		names[n.ID] = n.Name
	}
	for _, h := range s.credentials.Roster().Expected(s.cfg.Datacenter) { // a restored catalog may lack it
		if h.Server {
			names[h.NodeID] = h.Node
		}
	}
	for _, srv := range s.directory.Servers() {
		names[srv.ID] = srv.Name
	}
	return names
}

// forgetRetired is the leader loop that forces revoked servers out of the WAN pool. No client takes a former server's
// place there, so that would count as failed for days. A revocation also fires WANChanged.
func (s *server) forgetRetired(ctx context.Context) {
	for ctx.Err() == nil {
		changed := s.directory.WANChanged.Wait()
		for _, m := range s.directory.Members(true) {
			if m.Status == berth.MemberFailed && s.credentials.Roster().Retired(m.Tags["id"]) {
				_ = s.directory.WAN.ForceLeave(m.Name, false) // a broadcast that times out goes on
			}
		}
		signal.Await(ctx, changed)
	}
}

// CheckLeave refuses the leave of a server whose vote the quorum needs. It changes nothing.
func CheckLeave(ctx context.Context, s *Store) error { return s.operator.checkLeave(ctx) }

func (s *server) checkLeave(ctx context.Context) error {
	if s.directory.Leaving.Load() { // it is out already, or on its way
		return nil
	}
	return s.quorumRule().CheckLeave(ctx, s.self.ID)
}

func (c *client) checkLeave(context.Context) error { return nil }
