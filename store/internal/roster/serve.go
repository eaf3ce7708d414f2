package roster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"berth/internal/join/hostcert"
	"berth/internal/signal"
	"berth/store/consensus"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
	"berth/store/member"
	"berth/store/transport"
)

const (
	// Path is the endpoint of ServeRoster.
	Path             = "/internal/store/roster"
	rosterWait       = 5 * time.Minute
	maxRosterRequest = 16 << 10
)

// rosterRequest asks for a later roster than the agent has, and blocks until there is one.
type rosterRequest struct {
	hostcert.Identity // as configured
	ID                string
	Serial            int64
	Request           []byte `json:",omitempty"` // PKCS #10, if the agent needs a certificate
	NoWait            bool   `json:",omitempty"`
}

type rosterResponse struct {
	hostcert.Grant
	Refusal string `json:",omitempty"` // why the agent is not listed as configured
	Redial  bool   `json:",omitempty"` // the connection is from before one side had its certificate

	// Inactive is set by a server that has left or has no data. It is no sign that its cluster lives.
	Inactive bool `json:",omitempty"`
}

// ServeRoster waits until there is a later roster than the caller has, and sends that.
func (s *Server) ServeRoster(w http.ResponseWriter, r *http.Request) {
	var q rosterRequest
	if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRosterRequest)).Decode(&q) != nil {
		http.Error(w, "the request cannot be read", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), rosterWait)
	defer cancel()
	for {
		// The roster is read first: a caller that is valid afterwards was not revoked in it.
		changed, roster := s.cfg.Credentials.Changed.Wait(), s.cfg.Credentials.Roster()
		caller, ok := s.Caller(w, r)
		if !ok {
			return
		}
		out, err := s.rosterFor(ctx, roster, caller, q)
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		if out.Roster != nil || out.Refusal != "" || out.Redial || q.NoWait || !signal.Await(ctx, changed) {
			out.Inactive = s.cfg.Raft.Inactive()
			rpc.WriteJSON(w, out)
			return
		}
	}
}

// rosterFor returns what is new for an agent. caller is nil if that has shown no host certificate.
func (s *Server) rosterFor(ctx context.Context, r *hostcert.Roster, caller *hostcert.Host, q rosterRequest) (
	out rosterResponse, err error) {
	switch {
	case r == nil:
		return out, errNoCertificates
	case caller == nil:
		return s.firstCertificate(r, q)
	case q.ID != r.ID && !r.Supersedes(q.ID, q.Serial):
		return out, errors.New("this server has the roster of another cluster")
	}
	id := caller.Identity
	if !q.Server { // servers list themselves
		if err := s.listClient(ctx, r, *caller, q.Node); err != nil {
			out.Refusal = err.Error()
		} else {
			id.Node = q.Node
		}
	}
	view := r.For(id)
	behind := q.ID == view.ID && q.Serial > view.Serial
	if behind && !caller.Server && s.cfg.Self.InPrimary() && s.cfg.Raft.Leads() {
		s.ahead.Store(&laterRoster{q.Serial, time.Now()})
	}
	if q.Request != nil && !q.Server && out.Refusal == "" && !behind {
		out.Grant, err = r.Issue(id, caller.Key)
	} else if view.Supersedes(q.ID, q.Serial) {
		out.Roster = view
	}
	return out, err
}

// listClient adds a client whose certificate was issued without an entry, or renames one.
func (s *Server) listClient(ctx context.Context, r *hostcert.Roster, h hostcert.Host, node string) error {
	_, listed := r.WithKey(h.Key)
	if listed && h.Node == node {
		return nil
	}
	renamed := !h.Is(h.Datacenter, node)
	if renamed {
		catalog := s.cfg.State().Read()
		if _, n := catalog.Node(nil, node); n != nil && !membership.HasAgent(catalog, node) {
			return fmt.Errorf("the catalog has a node %q without an agent: deregister it", node)
		}
		if at := s.cfg.Directory.LAN.AliveAt(h.Node); at != "" {
			return fmt.Errorf("%s is alive at %s: a cloned host needs an empty data directory", h.Node, at)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, clientListTimeout)
	defer cancel()
	h.Node = node
	edit := Edit{List: &h, Replace: !listed && !renamed}
	if namesake, _ := r.Named(h.Datacenter, node); edit.Replace && s.isFormerServer(namesake) {
		edit.Former = namesake.Key
	}
	return s.Edit(ctx, edit)
}

// isFormerServer reports whether an entry is that of a server which has run, and is not in raft. A recovery brings such an
// entry back for a host that has become a client since the backup. Only the leader knows raft's members for certain.
func (s *Server) isFormerServer(h hostcert.Host) bool {
	return h.Server && h.NodeID != "" && h.Datacenter == s.cfg.Self.Datacenter && s.cfg.Raft.Leads() &&
		!slices.ContainsFunc(s.cfg.Raft.Peers(), func(peer consensus.Server) bool { return peer.ID == h.NodeID })
}

// firstCertificate is the conversion of an agent: it gets the role that it has in gossip. It is listed only
// when it connects with the certificate, which shows that it has saved it.
func (s *Server) firstCertificate(r *hostcert.Roster, q rosterRequest) (out rosterResponse, err error) {
	if out.Redial = true; q.ID != "" {
		return out, nil
	}
	key, err := hostcert.RequestedKey(q.Request)
	if err != nil {
		return out, err
	}
	for _, m := range s.cfg.Directory.Members(q.Datacenter != s.cfg.Self.Datacenter) {
		named := m.Name == q.Node || m.Name == q.Node+"."+q.Datacenter
		if _, isServer := member.ParseServer(m); named && isServer == q.Server && m.Tags["dc"] == q.Datacenter {
			out.Grant, err = r.Issue(q.Identity, key)
			return out, err
		}
	}
	return out, fmt.Errorf("gossip has no %s %q in %s", q.Role(), q.Node, q.Datacenter)
}

// Caller returns the host at the other end of a request. It is nil for a peer without a host certificate, as long as
// those are not enforced. If not ok, the request has been refused.
func (s *Server) Caller(w http.ResponseWriter, r *http.Request) (_ *hostcert.Host, ok bool) {
	t := s.cfg.Credentials.Trust()
	if t == nil {
		return nil, true
	}
	switch h, err := t.Identify(transport.PeerCertificates(r.Context())); {
	case err == nil:
		return &h, true
	case errors.Is(err, hostcert.ErrRevoked):
		w.Header().Set(rpc.HeaderRoster, t.Roster.ID)
		http.Error(w, err.Error(), http.StatusGone)
	case t.Roster.Converting:
		return nil, true
	default: // the connection is older than the roster, so the sender tries again on a new one
		w.Header().Set("Connection", "close")
		rpc.WriteNotLeader(w, s.cfg.Router.Leader())
	}
	return nil, false
}
