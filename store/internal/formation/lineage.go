package formation

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"

	"berth/store/internal/lag"
	"berth/store/internal/lineage"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"
)

const (
	// PathLineage is the endpoint of ServeLineage.
	PathLineage = "/internal/store/lineage"
)

// ownLineage describes this server's raft history.
func (s *Formation) ownLineage() lineage.Server {
	now := s.cfg.State().Whole()
	_, usage := now.Usage(nil)
	out := lineage.Server{
		Name: s.cluster.NodeName, ID: s.cluster.ID, Addr: s.cluster.Addr,
		Cluster: s.raft.ClusterID(), Leader: s.raft.Leader(),
		Applied: now.Index(), UserData: s.cfg.UserData.Kinds(now), Instances: usage.ServiceInstances, Durable: s.cluster.Dir.Path != "",
		Joins: s.joining(), Invites: s.cfg.Invited(), Out: s.cluster.Leaving.Load(),
	}
	out.Unasked = len(s.cfg.JoinLAN) == 0 && s.cluster.BootstrapExpect == 1 && !out.Invites
	peers, _ := s.raft.Servers()
	for _, p := range peers {
		out.Peers = append(out.Peers, lineage.Peer(p))
	}
	out.Empty = len(peers) == 0 && out.Cluster == ""
	return out
}

// ServeLineage gives another server this one's raft history.
func (s *Formation) ServeLineage(w http.ResponseWriter, _ *http.Request) {
	if !s.cfg.Started() { // it would look empty
		http.Error(w, "this server is starting", http.StatusServiceUnavailable)
		return
	}
	rpc.WriteJSON(w, s.ownLineage())
}

// lineages asks servers for their raft histories, all at once. Those that do not respond are
// missing.
func (s *Formation) lineages(ctx context.Context, servers []member.Server) []lineage.Server {
	out := make([]lineage.Server, len(servers))
	var asking sync.WaitGroup
	for i, srv := range servers {
		asking.Go(func() {
			if l, err := s.askLineage(ctx, srv); err == nil && l.ID == srv.ID {
				out[i] = l
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(out, func(l lineage.Server) bool { return l.ID == "" })
}

// LineageAt asks whichever server is at an address for its raft history.
func LineageAt(ctx context.Context, c *membership.Cluster, addr string) (out lineage.Server, err error) {
	err = c.CallJSON(ctx, http.MethodGet, addr, PathLineage, nil, &out, rpc.QuickTimeout)
	return out, err
}

func (s *Formation) askLineage(ctx context.Context, srv member.Server) (out lineage.Server, err error) {
	if membership.Understands(srv.Features, membership.FeatureClusterID) {
		return LineageAt(ctx, s.cluster, srv.Addr)
	}
	get := func(path string, into any) error {
		return s.cluster.CallJSON(ctx, http.MethodGet, srv.Addr, path, nil, into, rpc.QuickTimeout)
	}
	out = lineage.Server{Name: srv.Name, ID: srv.ID, Addr: srv.Addr, Legacy: true}
	var progress lag.Status
	if err := get("/internal/store/stats", &progress); err != nil {
		return out, err
	}
	if progress.Lag != nil {
		return out, errors.New("it was just upgraded, and gossip has its old tags")
	}
	if out.Empty = progress.LastIndex == 0; out.Empty {
		return out, nil
	}
	var peers []string
	err = errors.Join(get("/v1/status/leader", &out.Leader), get("/v1/status/peers", &peers))
	for _, addr := range peers {
		out.Peers = append(out.Peers, lineage.Peer{Addr: addr, Voter: true})
	}
	return out, err
}
