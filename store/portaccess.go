package store

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"berth/internal/acl"
	"berth/internal/join/hostcert"
	"berth/store/reach"
	"berth/store/transport"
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

// caller returns the host at the other end of a request. It is nil for a peer without a host certificate, as long as
// those are not enforced. If not ok, the request has been refused.
func (s *server) caller(w http.ResponseWriter, r *http.Request) (_ *hostcert.Host, ok bool) {
	t := s.certs.trust.Load()
	if t == nil {
		return nil, true
	}
	switch h, err := t.Identify(transport.PeerCertificates(r.Context())); {
	case err == nil:
		return &h, true
	case errors.Is(err, hostcert.ErrRevoked):
		w.Header().Set(headerRoster, t.Roster.ID)
		http.Error(w, err.Error(), http.StatusGone)
	case t.Roster.Converting:
		return nil, true
	default: // the connection is older than the roster, so the sender tries again on a new one
		w.Header().Set("Connection", "close")
		s.answerNotLeader(w)
	}
	return nil, false
}

// authorize refuses a request that the caller's certificate does not allow. It replaces what a client says about
// itself, so that handlers can trust those headers.
func (s *server) authorize(w http.ResponseWriter, r *http.Request, open map[string]audience) (ok bool) {
	r.Header.Del(headerTokenHash) // every replica has all hashes
	h, ok := s.caller(w, r)
	if !ok || h == nil || h.Server {
		return ok
	}
	need := forAgents
	if h.Datacenter != s.cfg.Datacenter {
		need = forAll
		r.Header.Set(headerVia, viaWAN)
	}
	if audienceOf(r, open) < need {
		http.Error(w, fmt.Sprintf("the certificate of the client %q of %s does not allow this", h.Node, h.Datacenter),
			http.StatusForbidden)
		return false
	}
	// A renamed client must try again, or it would wait under its former name for good.
	if r.URL.Path == reach.PathRequests && !h.Is(h.Datacenter, r.Header.Get(headerNode)) {
		http.Error(w, "the certificate is for the node "+h.Node, http.StatusConflict)
		return false
	}
	r.Header.Set(headerNode, h.Node)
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
