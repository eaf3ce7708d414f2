package hosttoken

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"uuid"

	"berth"
	"berth/internal/join/jointoken"
	"berth/store/command"
	"berth/store/internal/identity"
	"berth/store/internal/rpc"
	"berth/store/state"
)

const (
	// PathToken is where a client gets or ends its token.
	PathToken       = "/internal/store/cli-token"
	cliTokenTimeout = 5 * time.Second
	cliDescription  = "Commands of root on "
)

// clientCLIRules let root on a client read the catalog and the cluster's health, and control the
// own agent.
const clientCLIRules = `node_prefix "" { policy = "read" }
service_prefix "" { policy = "read" }
query_prefix "" { policy = "read" }
operator = "read"
node %[1]q { policy = "write" }
agent %[1]q { policy = "write" }
`

// MadeByInit reports whether a record exists only because `berth init` has run.
func MadeByInit(rec state.Record) bool {
	if t := rec.Token; t != nil {
		return strings.HasPrefix(t.Description, cliDescription) ||
			jointoken.Is(t.Description, t.Local, t.Expires != 0)
	}
	return rec.Policy != nil && strings.HasPrefix(rec.Policy.Description, cliDescription)
}

// ID is the ID of a node's token and policy. It follows from the name, so that a host that is
// installed again leaves nothing behind.
func ID(node string, server bool) string {
	b := sha256.Sum256(fmt.Appendf(nil, "berth cli %t %s", server, node))
	return formatID(b[:])
}

func formatID(b []byte) string { return uuid.UUID(b[:16]).String() }

// hostTokenID is the ID of the token of a node in this datacenter. Those of the primary's servers are global, so a
// server of the same name elsewhere needs another ID.
func hostTokenID(self *identity.Node, node string, server bool) string {
	if server && !self.InPrimary() {
		node = self.Datacenter + "/" + node
	}
	return ID(node, server)
}

// templateGrants read the catalog without a policy, which only the primary datacenter could write.
func templateGrants() berth.ACLGrants {
	return berth.ACLGrants{Templates: []berth.ACLTemplate{{TemplateName: "builtin/dns"}}}
}

// ImpliedRules completes the clients' tokens that have templateGrants. A new template would do the same, but older
// agents would refuse the token.
func ImpliedRules(self *identity.Node, t *berth.ACLToken) string {
	node, ok := strings.CutPrefix(t.Description, cliDescription)
	switch {
	case !ok || len(t.Grants.Templates) == 0 && self.InPrimary():
	case t.Local && t.AccessorID == ID(node, false):
		return fmt.Sprintf(clientCLIRules, node)
	case wanDatacenter(t) != "":
		return `operator = "read"`
	}
	return ""
}

// Token returns the secret of the token for root's commands on this host. That is known,
// unless the cluster says that it is not valid: then the token is fetched, or made.
func (s *Holder) Token(ctx context.Context, known string) (secret string, err error) {
	if s.cfg.Authorizer.ACLMode() == berth.ACLOff {
		return known, nil
	}
	ctx, cancel := context.WithTimeout(ctx, cliTokenTimeout)
	defer cancel()
	if known != "" {
		rights, err := s.cfg.Authorizer.Rights(ctx, known)
		valid := err == nil && rights.Accessor == hostTokenID(s.cfg.Self, s.cfg.Self.NodeName, s.cfg.Self.Server)
		if valid || err != nil && !errors.Is(err, berth.ErrACLNotFound) {
			return known, nil
		}
	}
	if s.cfg.Router.Leader() == "" || s.cfg.Directory.Leaving.Load() {
		return "", berth.ErrNoLeader
	}
	if srv := s.cfg.Issuer; srv != nil {
		return srv.Issue(ctx, s.cfg.Self.NodeName, true)
	}
	return s.askForCLIToken(ctx, PathToken)
}

func (s *Holder) askForCLIToken(ctx context.Context, path string) (secret string, err error) {
	err = berth.ErrNoLeader
	for _, srv := range s.cfg.Directory.OtherServers() { // older ones lack the route
		if !s.cfg.Directory.Home.Includes(srv) {
			continue
		}
		err = s.cfg.RPC.CallJSON(ctx, http.MethodPost, srv.Addr, path, nil, &secret, cliTokenTimeout)
		if err == nil {
			break
		}
	}
	return secret, err
}

// ServeToken gives a client its token, or revokes it. Servers make their own, so no request yields more.
func (s *Issuer) ServeToken(w http.ResponseWriter, r *http.Request) {
	node := r.Header.Get(rpc.HeaderNode)
	if node == "" {
		http.Error(w, "the request names no node", http.StatusBadRequest)
		return
	}
	var secret string
	var err error
	if r.URL.Query().Has("end") {
		err = s.Revoke(r.Context(), node)
	} else {
		secret, err = s.Issue(r.Context(), node, false)
	}
	if err != nil {
		rpc.WriteError(w, err)
		return
	}
	rpc.WriteJSON(w, secret)
}

// Issue returns the secret of a node's token, and makes the token if there is none.
func (s *Issuer) Issue(ctx context.Context, node string, manage bool) (string, error) {
	id, current := hostTokenID(s.cfg.Self, node, manage), s.cfg.Store.State().Read()
	// The local token of 0.2.0 would keep out the global one of a namesake in the primary datacenter.
	if _, old := current.ACLToken(nil, ID(node, true), 0); manage && old != nil && old.Local {
		if err := s.deleteToken(ctx, old.AccessorID); err != nil {
			return "", err
		}
		current = s.cfg.Store.State().Read()
	}
	if _, t := current.ACLToken(nil, id, s.cfg.Store.Now()); t != nil {
		return t.SecretID, nil
	}
	t := &berth.ACLToken{
		AccessorID: id, SecretID: berth.NewUUID(), Description: cliDescription + node, Local: true,
	}
	write := &command.ACL{Op: &berth.ACLOp{Verb: berth.ACLCreate, Token: t}}
	primary := s.cfg.Self.InPrimary()
	switch {
	case manage:
		t.Grants.Policies = []berth.ACLLink{{ID: berth.ACLManagementID}}
		t.Local = !primary
		if primary && current.ACLSettings().Bootstrapped == 0 { // else anybody could still bootstrap
			write.Op, write.Bootstrap = nil, t
		}
	case primary:
		t.Grants.Policies = []berth.ACLLink{{ID: id}}
		if err := s.makeCLIPolicy(ctx, id, node); err != nil {
			return "", err
		}
	default:
		t.Grants = templateGrants()
	}
	if _, err := s.cfg.Store.Propose(ctx, write); err != nil {
		// After a deletion, the agent and a command of root may both ask for the new token.
		made := func() bool {
			_, t = s.cfg.Store.State().Read().ACLToken(nil, id, 0)
			return t != nil
		}
		if errors.As(err, new(*berth.InvalidError)) {
			if awaitACL(ctx, s.cfg.Store, made); t != nil {
				return t.SecretID, nil
			}
		}
		return "", err
	}
	return t.SecretID, nil
}

// makeCLIPolicy leaves a policy that exists as it is: an operator may have widened it.
func (s *Issuer) makeCLIPolicy(ctx context.Context, id, node string) error {
	_, policies := s.cfg.Store.State().Read().ACLPolicies(nil)
	if slices.ContainsFunc(policies, func(p *berth.ACLPolicy) bool { return p.ID == id }) {
		return nil
	}
	op := &berth.ACLOp{Verb: berth.ACLCreate, Policy: clientPolicy(node)}
	_, err := s.cfg.Store.Propose(ctx, &command.ACL{Op: op})
	return err
}

func clientPolicy(node string) *berth.ACLPolicy {
	id := ID(node, false)
	return &berth.ACLPolicy{
		ID: id, Name: "root-cli-" + id[:13], Description: cliDescription + node,
		Rules: fmt.Sprintf(clientCLIRules, node),
	}
}
