package store

import (
	"errors"
	"net/http"
)

// via is the value of headerVia for a request to a server of this datacenter. Only client agents
// ask for a relay, so a request passes one follower at most.
func (p remote) via() string {
	if leader := p.role.leader(); !p.cfg.Server && leader != p.addr && p.links.isDown(leader) {
		return viaRelay
	}
	return viaLAN
}

// relayed passes the request of a client agent that cannot reach the leader on to the leader;
// false: it is no such request, or this server leads. There is one attempt, because the client
// agent does the retries. The headers stay, so the leader's guard sees who writes.
func (s *server) relayed(w http.ResponseWriter, r *http.Request) bool {
	if forwardedBy(r) != viaRelay || s.leadsSoon(r.Context()) {
		return false
	}
	leader := s.leader()
	if leader == "" || leader == s.addr || !s.links.reachable(leader) {
		s.answerNotLeader(w)
		return true
	}
	body, err := newReplay(r)
	if err == nil {
		err = remote{router: s.router, addr: leader}.proxy(w, r, viaLAN, body)
	}
	if errors.Is(err, errRetry) {
		s.answerNotLeader(w)
	} else if err != nil {
		answerError(w, err)
	}
	return true
}

// portHandler handles one of the store's own endpoints.
type portHandler = func(here, http.ResponseWriter, *http.Request)

// orRelay lets a follower relay the requests of an endpoint that only the leader serves.
func orRelay(handle portHandler) portHandler {
	return func(p here, w http.ResponseWriter, r *http.Request) {
		if !p.relayed(w, r) {
			handle(p, w, r)
		}
	}
}
