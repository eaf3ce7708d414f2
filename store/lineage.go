package store

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/store/internal/lineage"
	"berth/store/member"
	"berth/store/state"
)

const (
	pathLineage    = "/internal/store/lineage"
	lineageTimeout = 2 * time.Second
)

// ownLineage describes this server's raft history.
func (s *server) ownLineage() lineage.Server {
	now := s.state().Whole()
	_, usage := now.Usage(nil)
	out := lineage.Server{
		Name: s.cfg.NodeName, ID: s.id, Addr: s.addr,
		Cluster: s.raft.ClusterID(), Leader: s.leader(),
		Applied: now.Index(), UserData: userData(now, s.cfg), Instances: usage.ServiceInstances, Durable: s.dir.path != "",
		Joins: s.joining(), Invites: s.joinedByHand.Load(),
	}
	out.Unasked = len(s.cfg.Join.LAN) == 0 && s.cfg.BootstrapExpect == 1 && !out.Invites
	peers, _ := s.raft.Servers()
	for _, p := range peers {
		out.Peers = append(out.Peers, lineage.Peer(p))
	}
	out.Empty = len(peers) == 0 && out.Cluster == ""
	return out
}

func (p here) serveLineage(w http.ResponseWriter, _ *http.Request) {
	if !p.started.Load() { // it would look empty
		http.Error(w, "this server is starting", http.StatusServiceUnavailable)
		return
	}
	answerJSON(w, p.ownLineage())
}

// userData lists the kinds of data in a state that neither an agent, `berth init` nor the
// configuration would create again in another cluster.
func userData(r *state.Reader, cfg *Config) []string {
	source := r.ACLSettings().Source
	ownACL := source == "" || source == cfg.Datacenter // else copied from the primary datacenter
	var kinds []string
	for rec := range r.Records() {
		kind := ""
		switch {
		case madeByInit(rec):
		case rec.KV != nil:
			kind = "keys"
		case rec.Session != nil:
			kind = "sessions"
		case rec.Query != nil:
			kind = "prepared queries"
		case rec.Node != nil && rec.Node.Name != cfg.NodeName &&
			(rec.Node.ID == "" || r.Check(rec.Node.Name, berth.NodeHealthCheckID) == nil):
			kind = "external services"
		case rec.Token != nil && rec.Token.SecretID != cfg.ACL.InitialToken && (ownACL || rec.Token.Local):
			kind = "tokens"
		case rec.Policy != nil && ownACL:
			kind = "policies"
		case rec.Role != nil && ownACL:
			kind = "roles"
		case rec.Autopilot != nil && rec.Autopilot.ModifyIndex != rec.Autopilot.CreateIndex:
			kind = "autopilot settings"
		}
		if kind != "" && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// lineages asks servers for their raft histories, all at once. Those that do not respond are
// missing.
func (s *server) lineages(ctx context.Context, servers []member.Server) []lineage.Server {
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

// lineageAt asks whichever server is at an address for its raft history.
func (c *cluster) lineageAt(ctx context.Context, addr string) (out lineage.Server, err error) {
	err = c.callJSON(ctx, http.MethodGet, addr, pathLineage, nil, &out, lineageTimeout)
	return out, err
}

func (s *server) askLineage(ctx context.Context, srv member.Server) (out lineage.Server, err error) {
	if understands(srv.Features, featureClusterID) {
		return s.lineageAt(ctx, srv.Addr)
	}
	get := func(path string, into any) error {
		return s.callJSON(ctx, http.MethodGet, srv.Addr, path, nil, into, lineageTimeout)
	}
	out = lineage.Server{Name: srv.Name, ID: srv.ID, Addr: srv.Addr, Legacy: true}
	var progress serverStatus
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

// otherServers lists the living servers in gossip, without this one.
func (c *cluster) otherServers() []member.Server {
	return slices.DeleteFunc(c.servers(), func(srv member.Server) bool {
		return srv.ID == c.id || srv.Status != berth.MemberAlive
	})
}
