package store

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"berth"
	"berth/internal/join/hostcert"
	"berth/store/gossip"
)

const (
	pathRosterEdit    = "/internal/store/roster/edit"
	rosterEditTimeout = 10 * time.Second

	// clientListTimeout is short, because a client can be listed later.
	clientListTimeout = 3 * time.Second
)

// rosterEdit is one change of the roster. Each may be repeated.
type rosterEdit struct {
	List    *hostcert.Host     `json:",omitempty"`
	Replace bool               `json:",omitempty"` // with List: a namesake is revoked
	Revoke  *hostcert.Identity `json:",omitempty"`
	Removal bool               `json:",omitempty"` // with Revoke: a Rotate must follow
	Rotate  bool               `json:",omitempty"`
	Keyring *keyringRequest    `json:",omitempty"`
	Enforce bool               `json:",omitempty"`
}

var (
	errNoCertificates = berth.Invalid("this needs host certificates: run `berth operator certificates enable`")
	errNoPrimary      = errors.New("this needs the leader of the primary datacenter")
)

func (e rosterEdit) apply(r *hostcert.Roster) error {
	switch {
	case e.List != nil:
		return r.List(*e.List, e.Replace)
	case e.Revoke != nil:
		r.Revoke(e.Revoke.Datacenter, e.Revoke.Node)
		if e.Removal {
			r.MarkRemoving(*e.Revoke)
		}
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

// certify lists a host that has shown a join token, and issues its certificate.
func (s *server) certify(ctx context.Context, id hostcert.Identity, request []byte) (hostcert.Grant, error) {
	if s.certs.roster() == nil {
		return hostcert.Grant{}, errNoCertificates
	}
	key, err := hostcert.RequestedKey(request)
	if err != nil {
		return hostcert.Grant{}, err
	}
	// These two get themselves listed later: a client must be able to join while the primary datacenter is
	// down, and a server that founds it anew has nobody to ask.
	later := !id.Server && !s.certs.roster().Removed(id.Datacenter, id.Node) ||
		id.Datacenter == s.cfg.ACL.Primary && id.Datacenter != s.cfg.Datacenter
	if later {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, clientListTimeout)
		defer cancel()
	}
	edit := rosterEdit{List: &hostcert.Host{Identity: id, Key: key}, Replace: true}
	if err = s.editRoster(ctx, edit); later && errors.Is(err, errNoPrimary) {
		_, err = s.certs.roster().Edit(edit.apply)
	}
	if err != nil {
		return hostcert.Grant{}, err
	}
	return s.certs.roster().Issue(id, key)
}

// revokeHostOf cuts a host off the server port. It keeps the gossip key until rotateKeys.
func (s *server) revokeHostOf(ctx context.Context, datacenter, node string) error {
	return s.editRoster(ctx, rosterEdit{Revoke: &hostcert.Identity{Node: node, Datacenter: datacenter}})
}

func (s *server) revokeHost(ctx context.Context, node string) error {
	return s.revokeHostOf(ctx, s.cfg.Datacenter, node)
}

// rotateKeys replaces the gossip key, and the authority if a revoked host has its key.
func (s *server) rotateKeys(ctx context.Context) error {
	return s.editRoster(ctx, rosterEdit{Rotate: true})
}

// rosterEdited is the response of pathRosterEdit.
type rosterEdited struct {
	Roster  *hostcert.Roster `json:",omitempty"`
	Refusal string           `json:",omitempty"`
}

// editRoster has the leader of the primary datacenter make a change. This server has it on return.
func (s *server) editRoster(ctx context.Context, e rosterEdit) (err error) {
	if s.certs.roster() == nil {
		return errNoCertificates
	}
	ctx, cancel := context.WithTimeout(ctx, rosterEditTimeout)
	defer cancel()
	var out rosterEdited
	ask := func(to remote) error {
		body, _ := json.Marshal(e) // strings
		body, err := to.call(ctx, http.MethodPost, pathRosterEdit, body)
		if err != nil {
			return err
		}
		return json.Unmarshal(body, &out)
	}
	if !s.inPrimary() {
		err = s.tryDatacenter(s.cfg.ACL.Primary, ask)
	} else {
		err = s.withServer(ctx, true, func(ctx context.Context, to peer) (err error) {
			if other, ok := to.(remote); ok {
				return ask(other)
			}
			out, err = s.commitEdit(ctx, e)
			return err
		})
	}
	switch {
	case err != nil:
		return fmt.Errorf("%w, %s: %w", errNoPrimary, s.cfg.ACL.Primary, err)
	case out.Refusal == hostcert.ErrRevoked.Error():
		return hostcert.ErrRevoked
	case out.Refusal != "":
		return berth.Rejected(out.Refusal)
	}
	_, err = s.take(hostcert.Grant{Roster: out.Roster})
	return err
}

func (p here) serveRosterEdit(w http.ResponseWriter, r *http.Request) {
	var e rosterEdit
	if json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRosterRequest)).Decode(&e) != nil {
		http.Error(w, "the change cannot be read", http.StatusBadRequest)
		return
	}
	if !p.inPrimary() {
		http.Error(w, "set the same primary_datacenter on all servers", http.StatusConflict)
		return
	}
	if p.refused(w, r) {
		return
	}
	// The caller chooses when its body ends, so it may have been revoked since its headers came.
	if _, ok := p.caller(w, r); !ok {
		return
	}
	switch out, err := p.commitEdit(r.Context(), e); {
	case errors.Is(err, errRetry):
		p.answerNotLeader(w)
	case err != nil:
		answerError(w, err)
	default:
		answerJSON(w, out)
	}
}
