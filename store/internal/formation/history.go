package formation

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"

	"berth/store/internal/lag"
	"berth/store/internal/membership"
	"berth/store/internal/rafthistory"
	"berth/store/internal/rpc"
	"berth/store/member"
)

const (
	// PathHistory is the endpoint of ServeHistory.
	PathHistory = "/internal/store/lineage"
)

// ownHistory describes this server's raft history.
func (s *Formation) ownHistory() rafthistory.Server {
	now := s.cfg.Store.State().Whole()
	_, usage := now.Usage(nil)
	out := rafthistory.Server{
		Name: s.cfg.Self.NodeName, ID: s.cfg.Self.ID, Addr: s.cfg.Self.Addr,
		Cluster: s.raft.ClusterID(), Leader: s.raft.Leader(),
		Applied: now.Index(), UserData: s.cfg.UserData.Kinds(now), Instances: usage.ServiceInstances, Durable: s.cfg.DataDir.Path != "",
		Joins: s.joining(), Invites: s.cfg.Joiner.Invited(), Out: s.cfg.Directory.Leaving.Load(),
	}
	out.Unasked = len(s.cfg.JoinLAN) == 0 && s.cfg.Self.BootstrapExpect == 1 && !out.Invites
	peers, _ := s.raft.Servers()
	for _, p := range peers {
		out.Peers = append(out.Peers, rafthistory.Peer(p))
	}
	out.Empty = len(peers) == 0 && out.Cluster == ""
	return out
}

// ServeHistory gives another server this one's raft history.
func (s *Formation) ServeHistory(w http.ResponseWriter, _ *http.Request) {
	if !s.cfg.Raft.Started() { // it would look empty
		http.Error(w, "this server is starting", http.StatusServiceUnavailable)
		return
	}
	rpc.WriteJSON(w, s.ownHistory())
}

// histories asks servers for their raft histories, all at once. Those that do not respond are
// missing.
func (s *Formation) histories(ctx context.Context, servers []member.Server) []rafthistory.Server {
	out := make([]rafthistory.Server, len(servers))
	var asking sync.WaitGroup
	for i, srv := range servers {
		asking.Go(func() {
			if l, err := s.askHistory(ctx, srv); err == nil && l.ID == srv.ID {
				out[i] = l
			}
		})
	}
	asking.Wait()
	return slices.DeleteFunc(out, func(l rafthistory.Server) bool { return l.ID == "" })
}

// HistoryAt asks whichever server is at an address for its raft history.
func HistoryAt(ctx context.Context, client *rpc.Client, addr string) (out rafthistory.Server, err error) {
	err = client.CallJSON(ctx, http.MethodGet, addr, PathHistory, nil, &out, rpc.QuickTimeout)
	return out, err
}

func (s *Formation) askHistory(ctx context.Context, srv member.Server) (out rafthistory.Server, err error) {
	if membership.Understands(srv.Features, membership.FeatureClusterID) {
		return HistoryAt(ctx, s.cfg.RPC, srv.Addr)
	}
	get := func(path string, into any) error {
		return s.cfg.RPC.CallJSON(ctx, http.MethodGet, srv.Addr, path, nil, into, rpc.QuickTimeout)
	}
	out = rafthistory.Server{Name: srv.Name, ID: srv.ID, Addr: srv.Addr, Legacy: true}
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
		out.Peers = append(out.Peers, rafthistory.Peer{Addr: addr, Voter: true})
	}
	return out, err
}
