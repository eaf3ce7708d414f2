package formation

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"slices"

	"berth/internal/signal"
	"berth/store/command"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"
)

// nameCluster gives a cluster from berth 0.1.0 its ID, once all voters are upgraded and follow
// this leader. It returns false when it should be called again soon.
func (s *Formation) nameCluster(ctx context.Context) (settled bool) {
	if s.raft.ClusterID() != "" {
		return true
	}
	alive := s.cfg.Directory.OtherServers()
	var voters []member.Server
	peers, _ := s.raft.Servers()
	for _, p := range peers {
		// The non-voters of a sole voter may be strangers; admission adds the others again.
		if !p.Voter && s.raft.Alone() && s.raft.RemoveServer(p.ID) != nil {
			return false
		}
		if !p.Voter || p.ID == s.cfg.Self.ID {
			continue
		}
		i := slices.IndexFunc(alive, func(srv member.Server) bool { return srv.ID == p.ID })
		if i < 0 || !membership.Understands(alive[i].Features, membership.FeatureClusterID) {
			return true // until members change
		}
		voters = append(voters, alive[i])
	}
	id, following := "", 0
	for _, l := range s.histories(ctx, voters) {
		if l.Leader == s.cfg.Self.Addr {
			following++
			id = cmp.Or(id, l.Cluster) // this server may have missed the ID while it ran 0.1.0
		}
	}
	if following < len(voters) {
		return false
	}
	// Through the log, so that two successive leaders cannot choose two IDs.
	_, err := s.cfg.Store.Propose(ctx, &command.ClusterID{ID: cmp.Or(id, rand.Text())})
	return err == nil
}

// AdoptClusterID takes the ID that the log has for a cluster of 0.1.0.
func (s *Formation) AdoptClusterID(id string) {
	if err := s.raft.AdoptClusterID(id); err != nil { // the leader's next message brings it again
		s.log.Warn("adopt the cluster ID", "err", err)
	}
}

// announceCluster puts the cluster ID into this server's gossip tags as soon as there is one.
func (s *Formation) announceCluster(ctx context.Context) error {
	if signal.Await(ctx, s.identified) {
		s.TagCluster()
	}
	return nil
}

// TagCluster puts raft's cluster ID into this server's gossip tags.
func (s *Formation) TagCluster() {
	if id := s.raft.ClusterID(); id != s.cfg.Directory.Home.ID() {
		s.log.Info("this server is part of a cluster", "cluster_id", id)
		s.cfg.Directory.Home.Set(id)
		s.cfg.Announcer.AnnounceTags()
		s.forgetChoice()
	}
}

// AskedByForeignLeader reports whether a request for this server's progress comes from berth 0.1.0
// although this server follows no such leader. That version adds every server in gossip to raft.
// If this one looked healthy it would be promoted there, and that cluster would lose its quorum.
func (s *Formation) AskedByForeignLeader(r *http.Request) bool {
	leader := s.raft.Leader()
	return r.Header.Get(rpc.HeaderNode) == "" && !slices.ContainsFunc(s.cfg.Directory.Servers(), func(srv member.Server) bool {
		return srv.Addr == leader && !membership.Understands(srv.Features, membership.FeatureClusterID)
	})
}
