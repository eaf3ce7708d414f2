package enrollment

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"berth"
	"berth/internal/join/enroll"
	"berth/internal/problems"
	"berth/store/internal/formation"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"
)

// wanServers lists a datacenter's servers that have not left, with the addresses that other datacenters use.
func (e *guests) wanServers(name string) (list []enroll.Server) {
	for _, m := range e.cfg.Directory.Members(true) {
		srv, ok := member.ParseServer(m)
		addr, err := netip.ParseAddrPort(srv.Addr)
		if ok && err == nil && srv.Datacenter == name && m.Status != berth.MemberLeft {
			alive := m.Status == berth.MemberAlive
			list = append(list, enroll.Server{Name: srv.Name, Alive: alive, Addr: addr, WANPort: m.Port})
		}
	}
	return list
}

// wanSeeds is retry_join_wan for a new server of a datacenter. The primary datacenter's servers name no others, because
// one side is enough, and the others may be retired.
func (e *guests) wanSeeds(datacenter string) (seeds []string) {
	for _, name := range []string{e.cfg.Self.Datacenter, e.cfg.Self.Primary} {
		if name == datacenter {
			continue
		}
		for _, srv := range e.wanServers(name) {
			seeds = append(seeds, netip.AddrPortFrom(srv.Addr.Addr(), srv.WANPort).String())
		}
	}
	if len(seeds) == 0 && datacenter != e.cfg.Self.Primary { // the link has been down since this server's start
		seeds = slices.Clone(e.cfg.WANSeeds)
	}
	slices.Sort(seeds)
	return slices.Compact(seeds)
}

// mayFound decides whether a host may be the first server of another datacenter.
func (e *guests) mayFound(ctx context.Context, host enroll.Request) (*enroll.Founding, error) {
	if e.cfg.Directory.WAN == nil {
		return nil, fmt.Errorf("server %s has no WAN gossip: remove ports.serf_wan from the servers' configuration",
			e.cfg.Self.NodeName)
	}
	dc, pinned := e.cfg.Directory.Federation()[host.Datacenter], e.cfg.Store.State().Read().Pinned(host.Datacenter)
	out := &enroll.Founding{
		Servers:  e.wanServers(e.cfg.Self.Datacenter),
		Member:   host.Cluster != "" && (host.Cluster == pinned || slices.Contains(dc.Clusters(), host.Cluster)),
		Accepted: pinned,
	}
	if out.Member {
		return out, nil
	}
	if names := e.livingServers(ctx, dc, host.Node); len(names) > 0 {
		return nil, fmt.Errorf("datacenter %s already has servers (%s). To add this host to it, run `berth join-token "+
			"create` on one of them, and join with that token. If they were lost just now, try again in a minute",
			host.Datacenter, problems.Names(names))
	}
	return out, nil
}

// livingServers names the servers of another datacenter that have its data. WAN gossip lags by a minute, so each is
// asked. One that does not respond counts while gossip has it as alive, unless the new host takes its name.
func (e *guests) livingServers(ctx context.Context, dc membership.Datacenter, successor string) []string {
	names := make([]string, len(dc))
	var asking sync.WaitGroup
	for i, srv := range dc {
		asking.Go(func() {
			theirs, err := formation.HistoryAt(ctx, e.cfg.RPC, srv.Addr)
			if err == nil && !theirs.Empty && theirs.ID == srv.ID ||
				err != nil && srv.Status == berth.MemberAlive && !strings.EqualFold(srv.Name, successor) {
				names[i] = srv.Name
			}
		})
	}
	asking.Wait()
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}

// serveResolve looks up the servers of the host's datacenter, by the route that this datacenter's DNS takes.
func (e *guests) serveResolve(w http.ResponseWriter, r *http.Request, host enroll.Request) {
	found, err := e.cfg.Router.QueryAt(r.Context(), host.Datacenter, &berth.ServiceQuery{Service: berth.ConsulServiceName})
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadGateway)
	case len(found) == 0:
		http.Error(w, "that datacenter lists no healthy server", http.StatusBadGateway)
	default:
		rpc.WriteJSON(w, struct{}{})
	}
}
