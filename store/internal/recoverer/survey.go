// Package recoverer is an agent's part in `berth recover`: it finds out what is left of the cluster, and takes the step
// that an operator has agreed to.
package recoverer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"

	"berth"
	"berth/internal/join/clusterid"
	"berth/internal/join/recovery"
	"berth/store/consensus"
	"berth/store/internal/formation"
	"berth/store/internal/rpc"
	"berth/store/member"
)

// place is where a server may be.
type place struct{ datacenter, node, addr string }

// knownServers lists the other servers of all datacenters, from the roster and from the given gossip members. One that
// has moved is there twice.
func knownServers(c Config, members []berth.Member) (all []place) {
	if t := c.Credentials.Trust(); t != nil {
		for _, h := range t.Servers() {
			addr := h.WANAddr
			if h.Datacenter == c.Self.Datacenter {
				addr = h.Addr
			}
			all = append(all, place{h.Datacenter, h.Node, addr})
		}
	}
	for _, srv := range member.Servers(members) {
		r := c.Credentials.Roster()
		revoked := r != nil && (r.Removed(srv.Datacenter, srv.Name) || r.Retired(srv.ID))
		if srv.Status != berth.MemberLeft && !revoked {
			all = append(all, place{srv.Datacenter, srv.Name, srv.Addr})
		}
	}
	return all
}

// survey asks all places at once, and keeps the best response of each server.
func survey(c Config, places []place, ask func(place) recovery.Server) recovery.Survey {
	slices.SortFunc(places, func(a, b place) int {
		return cmp.Or(strings.Compare(a.datacenter, b.datacenter), strings.Compare(a.node, b.node), strings.Compare(a.addr, b.addr))
	})
	places = slices.Compact(places)
	servers := make([]recovery.Server, len(places))
	var asking sync.WaitGroup
	for i, p := range places {
		asking.Go(func() {
			if p.addr != "" {
				servers[i] = ask(p)
			}
			servers[i].Datacenter, servers[i].Node = p.datacenter, p.node
		})
	}
	asking.Wait()
	out := recovery.Survey{
		Node: c.Self.NodeName, Datacenter: c.Self.Datacenter, Primary: c.Self.Primary, Certified: c.Credentials.Roster().Enforced(),
	}
	out.Add(servers)
	return out
}

func stateOf(hasData bool, leader string) recovery.State {
	switch {
	case !hasData:
		return recovery.Empty
	case leader == "":
		return recovery.HasData
	}
	return recovery.HasLeader
}

// askAsClient uses the API, which is all that a client's certificate opens.
func askAsClient(ctx context.Context, c Config, p place) recovery.Server {
	switch who, err := c.RPC.Identify(ctx, p.addr, rpc.QuickTimeout); {
	case err != nil:
		return recovery.Server{}
	case who.Starting: // it names no peers yet, like an empty one
		return recovery.Server{State: recovery.HasData}
	}
	var leader string
	var peers []string
	for path, into := range map[string]any{"/v1/status/leader": &leader, "/v1/status/peers": &peers} {
		if c.RPC.CallJSON(ctx, http.MethodGet, p.addr, path, nil, into, rpc.QuickTimeout) != nil {
			return recovery.Server{}
		}
	}
	return recovery.Server{State: stateOf(len(peers) > 0, leader)}
}

// askAsServer also learns how far the server's log reaches.
func askAsServer(ctx context.Context, c Config, p place) recovery.Server {
	theirs, err := formation.HistoryAt(ctx, c.RPC, p.addr)
	var log consensus.Progress
	if err != nil || c.RPC.CallJSON(ctx, http.MethodGet, p.addr, "/internal/store/stats", nil, &log, rpc.QuickTimeout) != nil {
		return recovery.Server{Refuses: c.RPC.TLS != nil && !errors.Is(err, context.DeadlineExceeded) && showsOwnCertificate(ctx, c, p.addr)}
	}
	unrelated := p.datacenter == c.Self.Datacenter && clusterid.Relate(c.Directory.Home.ID(), theirs.Cluster) == clusterid.Unrelated
	member := theirs.IsMember() && !unrelated
	return recovery.Server{State: stateOf(member, theirs.Leader), Cluster: theirs.Cluster, Term: log.LastTerm, Index: log.LastIndex}
}

// showsOwnCertificate reports whether the agent at a server port proves to be a server of this cluster. TLS 1.3 lets the
// caller see that before the server refuses the caller's certificate.
func showsOwnCertificate(ctx context.Context, c Config, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, rpc.QuickTimeout)
	defer cancel()
	conn, err := c.RPC.Network.DialContext(ctx, "tcp", addr)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	return tls.Client(conn, c.RPC.TLS.Client()).HandshakeContext(ctx) == nil
}
