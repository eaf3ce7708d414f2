package store

import (
	"cmp"
	"context"
	"crypto/rand"
	"net/http"
	"slices"

	"berth/internal/signal"
	"berth/store/command"
	"berth/store/member"
)

// nameCluster gives a cluster from berth 0.1.0 its ID, once all voters are upgraded and follow
// this leader. It returns false when it should be called again soon.
func (s *server) nameCluster(ctx context.Context) (settled bool) {
	if s.raft.ClusterID() != "" {
		return true
	}
	alive := s.otherServers()
	var voters []member.Server
	for _, p := range (operations{s}).members() {
		// The non-voters of a sole voter may be strangers; admission adds the others again.
		if !p.Voter && s.raft.Alone() && s.raft.RemoveServer(p.ID) != nil {
			return false
		}
		if !p.Voter || p.ID == s.id {
			continue
		}
		i := slices.IndexFunc(alive, func(srv member.Server) bool { return srv.ID == p.ID })
		if i < 0 || !understands(alive[i].Features, featureClusterID) {
			return true // until members change
		}
		voters = append(voters, alive[i])
	}
	id, following := "", 0
	for _, l := range s.lineages(ctx, voters) {
		if l.Leader == s.addr {
			following++
			id = cmp.Or(id, l.Cluster) // this server may have missed the ID while it ran 0.1.0
		}
	}
	if following < len(voters) {
		return false
	}
	// Through the log, so that two successive leaders cannot choose two IDs.
	_, err := s.propose(ctx, &command.ClusterID{ID: cmp.Or(id, rand.Text())})
	return err == nil
}

func (s *server) adoptClusterID(id string) {
	if err := s.raft.AdoptClusterID(id); err != nil { // the leader's next message brings it again
		s.log.Warn("adopt the cluster ID", "err", err)
	}
}

// announceCluster puts the cluster ID into this server's gossip tags as soon as there is one.
func (s *server) announceCluster(ctx context.Context) error {
	if signal.Await(ctx, s.identified) {
		s.tagCluster()
	}
	return nil
}

func (s *server) tagCluster() {
	if id := s.raft.ClusterID(); id != s.home.id() {
		s.log.Info("this server is part of a cluster", "cluster_id", id)
		s.home.set(id)
		s.announceTags()
	}
}

// askedByForeignLeader reports whether a request for this server's progress comes from berth 0.1.0
// although this server follows no such leader. That version adds every server in gossip to raft.
// If this one looked healthy it would be promoted there, and that cluster would lose its quorum.
func (s *server) askedByForeignLeader(r *http.Request) bool {
	leader := s.leader()
	return r.Header.Get(headerNode) == "" && !slices.ContainsFunc(s.servers(), func(srv member.Server) bool {
		return srv.Addr == leader && !understands(srv.Features, featureClusterID)
	})
}
