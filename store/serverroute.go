package store

import (
	"net/http"

	"berth"
	"berth/store/internal/rpc"
)

func (s *server) pick(leader bool, avoid string) (peer, error) {
	if !leader || s.leads() {
		return localPeer{s}, nil
	}
	if a := s.leader(); a != "" && a != s.self.Addr && a != avoid {
		return remote{router: s.router, addr: a}, nil
	}
	return nil, berth.ErrNoLeader
}

// forward answers a request that runs elsewhere or is over the limits; false: it runs here.
func (s *server) forward(w http.ResponseWriter, r *http.Request, route berth.Route) (answered bool) {
	if route.Node != "" {
		return s.forwardToNode(w, r, target{Datacenter: route.Datacenter, Node: route.Node})
	}
	via := forwardedBy(r)
	if s.elsewhere(route) {
		s.forwardDatacenter(w, r, route.Datacenter, via)
		return true
	}
	runsHere := !route.Leader
	if route.Stale {
		runsHere = s.fresh(route.MaxStale) // if not, the leader answers
	}
	switch {
	case runsHere || s.leads():
	case s.relayed(w, r):
		return true
	case via == rpc.ViaLAN: // never passed on again: when this server does not lead soon, the other agent asks elsewhere
		if s.refused(w, r) {
			return true
		}
	case s.pass(w, r, true):
		return true
	}
	return !s.admit(w, r)
}

// forwardDatacenter passes a request to a server of another datacenter.
func (s *server) forwardDatacenter(w http.ResponseWriter, r *http.Request, dc, via string) {
	err := berth.ErrNoPath // for a request that came from another datacenter
	if via != rpc.ViaWAN {
		var body *replay
		if body, err = newReplay(r); err == nil {
			err = s.tryDatacenter(dc, func(to remote) error { return to.proxy(w, r, rpc.ViaWAN, body) })
		}
	}
	if err != nil {
		rpc.WriteError(w, err)
	}
}

func (s *server) leaderIs(string)   {} // raft knows
func (s *server) serverGone(string) {}
