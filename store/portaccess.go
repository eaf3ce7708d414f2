package store

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"berth/internal/acl"
	"berth/store/internal/rpc"
	"berth/store/member"
	"berth/store/reach"
)

// audience says whose host certificate opens an endpoint of the server port.
type audience int

const (
	forServers audience = iota // of any datacenter
	forAgents                  // also the clients of this datacenter
	forAll                     // also the clients of other datacenters
)

const (
	// headerCertified has the node of the client whose certificate a request came with. It stays on a relayed request.
	headerCertified = "X-Berth-Certified-Client"

	// Package httpapi reads these two.
	headerAs        = "X-Berth-As"
	headerTokenHash = "X-Berth-Token-Hash"
)

// authorize refuses a request that the caller's certificate does not allow. It replaces what a client says about
// itself, so that handlers can trust those headers.
func (s *server) authorize(w http.ResponseWriter, r *http.Request, open map[string]audience) (ok bool) {
	r.Header.Del(headerTokenHash) // every replica has all hashes
	h, ok := s.rosterServer.Caller(w, r)
	if !ok || h == nil || h.Server {
		return ok
	}
	need := forAgents
	if h.Datacenter != s.cfg.Datacenter {
		need = forAll
		r.Header.Set(rpc.HeaderVia, rpc.ViaWAN)
	}
	if audienceOf(r, open) < need {
		http.Error(w, fmt.Sprintf("the certificate of the client %q of %s does not allow this", h.Node, h.Datacenter),
			http.StatusForbidden)
		return false
	}
	// A renamed client must try again, or it would wait under its former name for good.
	if r.URL.Path == reach.PathRequests && !h.Is(h.Datacenter, r.Header.Get(rpc.HeaderNode)) {
		http.Error(w, "the certificate is for the node "+h.Node, http.StatusConflict)
		return false
	}
	r.Header.Set(rpc.HeaderNode, h.Node)
	r.Header.Set(headerCertified, h.Node)
	if r.Header[headerAs] != nil {
		if r.Header.Del(headerAs); r.Method == http.MethodGet || isExecResult(r.URL.Path, h.Node) {
			r.Header.Set(headerAs, h.Node)
		}
	}
	return true
}

// audienceOf looks a request up in the table of endpoints. The HTTP API is open, because it checks tokens.
func audienceOf(r *http.Request, open map[string]audience) audience {
	path, forNode := strings.CutPrefix(r.URL.Path, pathTarget)
	switch {
	case !strings.HasPrefix(path, "/v1/"):
		return open[r.Method+" "+path]
	case r.Method == http.MethodGet && !forNode: // see readDirectly
		return forAll
	}
	return forAgents
}

// isExecResult reports whether a path is a key in which a node reports to `berth exec`. An agent's permissions cover
// the job as well, but a client that could write that would run commands on other hosts.
func isExecResult(path, node string) bool {
	key, ok := strings.CutPrefix(path, "/v1/kv/_rexec/")
	_, afterSession, _ := strings.Cut(key, "/")
	return ok && strings.HasPrefix(afterSession, node+"/") && !strings.HasSuffix(key, "/job")
}

// withholdToken replaces the token of a request for a client agent with its hash. The client's replica needs no
// more to authorize the request, and the host cannot use the token afterwards.
func withholdToken(r *http.Request) {
	query := r.URL.Query()
	if secret := cmp.Or(query.Get("token"), r.Header.Get("X-Consul-Token")); secret != "" {
		r.Header.Set(headerTokenHash, acl.Hash(secret))
	}
	query.Del("token")
	r.URL.RawQuery = query.Encode()
	for _, name := range []string{"X-Consul-Token", "Authorization", "Cookie"} {
		r.Header.Del(name)
	}
}

// refusedNonServer refuses a caller that is no server of any datacenter.
func (p localPeer) refusedNonServer(w http.ResponseWriter, r *http.Request) bool {
	from := r.Header.Get(rpc.HeaderNode)
	if slices.ContainsFunc(member.Servers(p.directory.Members(true)), func(s member.Server) bool { return s.Name == from }) {
		return false
	}
	rpc.WriteError(w, rpc.Forbidden(from, "other datacenters", "this is for servers"))
	return true
}

// fromServerToLeader passes on only the requests of servers, and only at the leader.
func (p localPeer) fromServerToLeader(handle http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !p.refusedNonServer(w, r) && !p.refused(w, r) {
			handle(w, r)
		}
	}
}
