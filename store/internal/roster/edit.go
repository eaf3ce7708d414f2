package roster

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/join/hostcert"
	"berth/store/gossip"
	"berth/store/internal/rpc"
)

const (
	// PathEdit is the endpoint of ServeEdit.
	PathEdit          = "/internal/store/roster/edit"
	rosterEditTimeout = 10 * time.Second

	// clientListTimeout is short, because a client can be listed later.
	clientListTimeout = 3 * time.Second
)

// Edit is one change of the roster. Each may be repeated.
type Edit struct {
	List    *hostcert.Host      `json:",omitempty"`
	Replace bool                `json:",omitempty"` // with List: a namesake is revoked
	Former  hostcert.PublicKey  `json:",omitempty"` // with List: the key of a server that the client has been
	Revoke  *hostcert.Identity  `json:",omitempty"`
	Removal bool                `json:",omitempty"` // with Revoke: a Rotate must follow
	Rotate  bool                `json:",omitempty"`
	Keyring *rpc.KeyringRequest `json:",omitempty"`
	Locate  []hostcert.Sighting `json:",omitempty"`
	Enforce bool                `json:",omitempty"`
}

var (
	errNoCertificates = berth.Invalid("this needs host certificates: run `berth operator certificates enable`")
	errNoPrimary      = errors.New("this needs the leader of the primary datacenter")
	errFull           = berth.Rejected("the roster exceeds the limit of a raft entry, 64 MiB: move to a new cluster (docs/reference/limits.md#removed-hosts)")
)

// Apply makes the change in r.
func (e Edit) Apply(r *hostcert.Roster) error {
	switch {
	case e.List != nil:
		if former, ok := r.WithKey(e.Former); ok { // in one edit, since the name counts as removed in between
			r.Revoke(former.Datacenter, former.Node)
		}
		return r.List(*e.List, e.Replace)
	case e.Revoke != nil:
		r.Revoke(e.Revoke.Datacenter, e.Revoke.Node)
		if e.Removal {
			r.MarkRemoving(*e.Revoke)
		}
	case e.Locate != nil:
		r.Locate(e.Locate)
	case e.Enforce:
		r.Converting = false
	case r.Converting: // agents without a certificate would miss a new key
		return errors.New("the conversion to host certificates is not finished: run `berth operator certificates enable`")
	case e.Rotate:
		return r.Rotate(gossip.NewKey())
	case e.Keyring != nil:
		return editKeyring(r, e.Keyring.Op, e.Keyring.Key)
	}
	return nil
}

// editKeyring has the rules and the texts of serf's keyring.
func editKeyring(r *hostcert.Roster, op, key string) error {
	raw, err := gossip.DecodeKey(key)
	if err != nil {
		return err
	}
	key = base64.StdEncoding.EncodeToString(raw)
	switch i := slices.Index(r.GossipKeys, key); {
	case op == "install" && i < 0:
		r.GossipKeys = append(r.GossipKeys, key)
	case op == "use" && i < 0:
		return errors.New("requested key is not in the keyring")
	case op == "use":
		r.GossipKeys[0], r.GossipKeys[i] = key, r.GossipKeys[0]
	case op == "remove" && i == 0:
		return errors.New("removing the primary key is not allowed")
	case op == "remove" && i > 0:
		r.GossipKeys = slices.Delete(r.GossipKeys, i, i+1)
	}
	return nil
}

// Certify lists a host that has shown a join token, and issues its certificate.
func (s *Server) Certify(ctx context.Context, id hostcert.Identity, request []byte) (hostcert.Grant, error) {
	if s.cfg.Credentials.Roster() == nil {
		return hostcert.Grant{}, errNoCertificates
	}
	key, err := hostcert.RequestedKey(request)
	if err != nil {
		return hostcert.Grant{}, err
	}
	// These two get themselves listed later: a client must be able to join while the primary datacenter is
	// down, and a server that founds it anew has nobody to ask.
	later := !id.Server && !s.cfg.Credentials.Roster().Removed(id.Datacenter, id.Node) ||
		id.Datacenter == s.cfg.Self.Primary && id.Datacenter != s.cfg.Self.Datacenter
	if later {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, clientListTimeout)
		defer cancel()
	}
	edit := Edit{List: &hostcert.Host{Identity: id, Key: key}, Replace: true}
	if err = s.Edit(ctx, edit); later && (errors.Is(err, errNoPrimary) || errors.Is(err, errFull)) {
		_, err = s.cfg.Credentials.Roster().Edit(edit.Apply)
	}
	if err != nil {
		return hostcert.Grant{}, err
	}
	return s.cfg.Credentials.Roster().Issue(id, key)
}

// Revoke cuts a host off the server port. It keeps the gossip key until RotateKeys.
func (s *Server) Revoke(ctx context.Context, datacenter, node string) error {
	return s.Edit(ctx, Edit{Revoke: &hostcert.Identity{Node: node, Datacenter: datacenter}})
}

// RotateKeys replaces the gossip key, and the authority if a revoked host has its key.
func (s *Server) RotateKeys(ctx context.Context) error {
	return s.Edit(ctx, Edit{Rotate: true})
}

// rosterEdited is the response of PathEdit.
type rosterEdited struct {
	Roster  *hostcert.Roster `json:",omitempty"`
	Refusal string           `json:",omitempty"`
}

// Edit has the leader of the primary datacenter make a change. This server has it on return.
func (s *Server) Edit(ctx context.Context, e Edit) (err error) {
	if s.cfg.Credentials.Roster() == nil {
		return errNoCertificates
	}
	ctx, cancel := context.WithTimeout(ctx, rosterEditTimeout)
	defer cancel()
	var out rosterEdited
	ask := func(call rpc.Call) error {
		body, _ := json.Marshal(e) // strings
		body, err := call(ctx, http.MethodPost, PathEdit, body)
		if err != nil {
			return err
		}
		return json.Unmarshal(body, &out)
	}
	if !s.cfg.Self.InPrimary() {
		err = s.cfg.Router.InDatacenter(s.cfg.Self.Primary, ask)
	} else {
		err = s.cfg.Router.AtLeader(ctx, ask, func() (err error) {
			out, err = s.commitEdit(ctx, e)
			return err
		})
	}
	switch {
	case err != nil && strings.Contains(err.Error(), "exceeds the limit of a raft entry"): // only the text crosses the network
		return errFull
	case err != nil:
		return fmt.Errorf("%w, %s: %w", errNoPrimary, s.cfg.Self.Primary, err)
	case out.Refusal == hostcert.ErrRevoked.Error():
		return hostcert.ErrRevoked
	case out.Refusal != "":
		return berth.Rejected(out.Refusal)
	}
	_, err = s.cfg.Credentials.Take(hostcert.Grant{Roster: out.Roster})
	return err
}

// ServeEdit makes another server's change, at the leader of the primary datacenter.
func (s *Server) ServeEdit(w http.ResponseWriter, r *http.Request) {
	var e Edit
	if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRosterRequest)).Decode(&e) != nil {
		http.Error(w, "the change cannot be read", http.StatusBadRequest)
		return
	}
	if !s.cfg.Self.InPrimary() {
		http.Error(w, "set the same primary_datacenter on all servers", http.StatusConflict)
		return
	}
	if !s.cfg.Raft.LeadsSoon(r.Context()) {
		rpc.WriteNotLeader(w, s.cfg.Router.Leader())
		return
	}
	// The caller chooses when its body ends, so it may have been revoked since its headers came.
	if _, ok := s.Caller(w, r); !ok {
		return
	}
	switch out, err := s.commitEdit(r.Context(), e); {
	case errors.Is(err, rpc.ErrRetry):
		rpc.WriteNotLeader(w, s.cfg.Router.Leader())
	case err != nil:
		rpc.WriteError(w, err)
	default:
		rpc.WriteJSON(w, out)
	}
}
