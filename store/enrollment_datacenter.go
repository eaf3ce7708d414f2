package store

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
	"berth/store/member"
)

// wanServers lists a datacenter's servers that have not left, with the addresses that other datacenters use.
func (s *server) wanServers(name string) (list []enroll.Server) {
	for _, m := range s.Members(true) {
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
func (s *server) wanSeeds(datacenter string) (seeds []string) {
	for _, name := range []string{s.cfg.Datacenter, s.cfg.ACL.Primary} {
		if name == datacenter {
			continue
		}
		for _, srv := range s.wanServers(name) {
			seeds = append(seeds, netip.AddrPortFrom(srv.Addr.Addr(), srv.WANPort).String())
		}
	}
	if len(seeds) == 0 && datacenter != s.cfg.ACL.Primary { // the link has been down since this server's start
		seeds = slices.DeleteFunc(slices.Clone(s.cfg.Join.WAN), isJoinCommand)
	}
	slices.Sort(seeds)
	return slices.Compact(seeds)
}

// mayFound decides whether a host may be the first server of another datacenter.
func (s *server) mayFound(ctx context.Context, host enroll.Request) (*enroll.Founding, error) {
	if s.wan == nil {
		return nil, fmt.Errorf("server %s has no WAN gossip: remove ports.serf_wan from the servers' configuration",
			s.cfg.NodeName)
	}
	dc, pinned := s.federation()[host.Datacenter], s.state().Read().Pinned(host.Datacenter)
	out := &enroll.Founding{
		Servers:  s.wanServers(s.cfg.Datacenter),
		Member:   host.Cluster != "" && (host.Cluster == pinned || slices.Contains(dc.clusters(), host.Cluster)),
		Accepted: pinned,
	}
	if out.Member {
		return out, nil
	}
	if names := s.livingServers(ctx, dc, host.Node); len(names) > 0 {
		return nil, fmt.Errorf("datacenter %s already has servers (%s). To add this host to it, run `berth join-token "+
			"create` on one of them, and join with that token. If they were lost just now, try again in a minute",
			host.Datacenter, problems.Names(names))
	}
	return out, nil
}

// livingServers names the servers of another datacenter that have its data. WAN gossip lags by a minute, so each is
// asked. One that does not respond counts while gossip has it as alive, unless the new host takes its name.
func (s *server) livingServers(ctx context.Context, dc datacenter, successor string) []string {
	names := make([]string, len(dc))
	var asking sync.WaitGroup
	for i, srv := range dc {
		asking.Go(func() {
			theirs, err := s.lineageAt(ctx, srv.Addr)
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
func (e *Enrollment) serveResolve(w http.ResponseWriter, r *http.Request, host enroll.Request) {
	found, err := e.store.queryAt(r.Context(), host.Datacenter, &berth.ServiceQuery{Service: berth.ConsulServiceName})
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusBadGateway)
	case len(found) == 0:
		http.Error(w, "that datacenter lists no healthy server", http.StatusBadGateway)
	default:
		answerJSON(w, struct{}{})
	}
}

// describeFederation adds what this server knows of other datacenters.
func (s *server) describeFederation(out *enroll.Status) {
	for name, dc := range s.federation() {
		if name != s.cfg.Datacenter {
			out.Datacenters = append(out.Datacenters, name)
			out.Federated = append(out.Federated, dc.alive().clusters()...)
		}
	}
	slices.Sort(out.Datacenters)
	switch {
	case s.inPrimary(), out.ACLMode == berth.ACLOff:
		out.Replicated = true
	case s.leads():
		out.Replicated = !s.duties.Replication().LastSuccess.IsZero()
	default:
		out.Replicated = s.state().Read().ACLSettings().Source == s.cfg.ACL.Primary
	}
}
