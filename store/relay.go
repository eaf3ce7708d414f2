package store

import (
	"errors"
	"net/http"

	"berth/store/internal/rpc"
)

// via is the value of rpc.HeaderVia for a request to a server of this datacenter. Only client agents
// ask for a relay, so a request passes one follower at most.
func (p remote) via() string {
	if leader := p.role.leader(); !p.cfg.Server && leader != p.addr && p.links.IsDown(leader) {
		return rpc.ViaRelay
	}
	return rpc.ViaLAN
}

// relayed passes the request of a client agent that cannot reach the leader on to the leader;
// false: it is no such request, or this server leads. There is one attempt, because the client
// agent does the retries. The headers stay, so the leader's guard sees who writes.
func (s *server) relayed(w http.ResponseWriter, r *http.Request) bool {
	if forwardedBy(r) != rpc.ViaRelay || s.leadsSoon(r.Context()) {
		return false
	}
	leader := s.leader()
	if leader == "" || leader == s.self.Addr || !s.links.Reachable(leader) {
		s.answerNotLeader(w)
		return true
	}
	body, err := newReplay(r)
	if err == nil {
		err = remote{router: s.router, addr: leader}.proxy(w, r, rpc.ViaLAN, body)
	}
	if errors.Is(err, rpc.ErrRetry) {
		s.answerNotLeader(w)
	} else if err != nil {
		rpc.WriteError(w, err)
	}
	return true
}

// orRelay lets a follower relay the requests of an endpoint that only the leader serves.
func (s *server) orRelay(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.relayed(w, r) {
			handle(w, r)
		}
	}
}
