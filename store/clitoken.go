package store

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/join/jointoken"
	"berth/store/command"
	"berth/store/state"
)

const (
	pathCLIToken    = "/internal/store/cli-token"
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

// madeByInit reports whether a record exists only because `berth init` has run.
func madeByInit(rec state.Record) bool {
	if t := rec.Token; t != nil {
		return strings.HasPrefix(t.Description, cliDescription) ||
			jointoken.Is(t.Description, t.Local, t.Expires != 0)
	}
	return rec.Policy != nil && strings.HasPrefix(rec.Policy.Description, cliDescription)
}

// cliID is the ID of a node's token and policy. It follows from the name, so that a host that is
// installed again leaves nothing behind.
func cliID(node string, server bool) string {
	b := sha256.Sum256(fmt.Appendf(nil, "berth cli %t %s", server, node))
	return formatID(b[:])
}

func formatID(b []byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
}

func (c *cluster) inPrimary() bool { return c.cfg.ACL.Primary == c.cfg.Datacenter }

// hostTokenID is the ID of the token of a node in this datacenter. Those of the primary's servers are global, so a
// server of the same name elsewhere needs another ID.
func (c *cluster) hostTokenID(node string, server bool) string {
	if server && !c.inPrimary() {
		node = c.cfg.Datacenter + "/" + node
	}
	return cliID(node, server)
}

// templateGrants read the catalog without a policy, which only the primary datacenter could write.
func templateGrants() berth.ACLGrants {
	return berth.ACLGrants{Templates: []berth.ACLTemplate{{TemplateName: "builtin/dns"}}}
}

// impliedCLIRules completes the clients' tokens that have templateGrants. A new template would do the same, but older
// agents would refuse the token.
func (c *cluster) impliedCLIRules(t *berth.ACLToken) string {
	node, ok := strings.CutPrefix(t.Description, cliDescription)
	switch {
	case !ok || len(t.Grants.Templates) == 0 && c.inPrimary():
	case t.Local && t.AccessorID == cliID(node, false):
		return fmt.Sprintf(clientCLIRules, node)
	case wanDatacenter(t) != "":
		return `operator = "read"`
	}
	return ""
}

// CLIToken returns the secret of the token for root's commands on this host. That is known,
// unless the cluster says that it is not valid: then the token is fetched, or made.
func (e *Enrollment) CLIToken(ctx context.Context, known string) (secret string, err error) {
	s := e.store
	if s.ACLMode() == berth.ACLOff {
		return known, nil
	}
	ctx, cancel := context.WithTimeout(ctx, cliTokenTimeout)
	defer cancel()
	if known != "" {
		rights, err := s.Rights(ctx, known)
		valid := err == nil && rights.Accessor == s.hostTokenID(s.cfg.NodeName, s.cfg.Server)
		if valid || err != nil && !errors.Is(err, berth.ErrACLNotFound) {
			return known, nil
		}
	}
	if s.leader() == "" || s.leaving.Load() {
		return "", berth.ErrNoLeader
	}
	if srv, ok := s.role.(*server); ok {
		return srv.cliToken(ctx, s.cfg.NodeName, true)
	}
	return e.askForCLIToken(ctx, pathCLIToken)
}

func (e *Enrollment) askForCLIToken(ctx context.Context, path string) (secret string, err error) {
	s, err := e.store, berth.ErrNoLeader
	for _, srv := range s.otherServers() { // older ones lack the route
		if !s.home.includes(srv) {
			continue
		}
		err = s.callJSON(ctx, http.MethodPost, srv.Addr, path, nil, &secret, cliTokenTimeout)
		if err == nil {
			break
		}
	}
	return secret, err
}

// serveCLIToken gives a client its token, or revokes it. Servers make their own, so no request yields more.
func (p here) serveCLIToken(w http.ResponseWriter, r *http.Request) {
	node := r.Header.Get(headerNode)
	if node == "" {
		http.Error(w, "the request names no node", http.StatusBadRequest)
		return
	}
	var secret string
	var err error
	if r.URL.Query().Has("end") {
		err = p.revokeCLITokens(r.Context(), node)
	} else {
		secret, err = p.cliToken(r.Context(), node, false)
	}
	if err != nil {
		answerError(w, err)
		return
	}
	answerJSON(w, secret)
}

// cliToken returns the secret of a node's token, and makes the token if there is none.
func (s *server) cliToken(ctx context.Context, node string, manage bool) (string, error) {
	id, current := s.hostTokenID(node, manage), s.state().Read()
	// The local token of 0.2.0 would keep out the global one of a namesake in the primary datacenter.
	if _, old := current.ACLToken(nil, cliID(node, true), 0); manage && old != nil && old.Local {
		if err := s.deleteToken(ctx, old.AccessorID); err != nil {
			return "", err
		}
		current = s.state().Read()
	}
	if _, t := current.ACLToken(nil, id, s.clock.now()); t != nil {
		return t.SecretID, nil
	}
	t := &berth.ACLToken{
		AccessorID: id, SecretID: berth.NewUUID(), Description: cliDescription + node, Local: true,
	}
	write := &command.ACL{Op: &berth.ACLOp{Verb: berth.ACLCreate, Token: t}}
	primary := s.inPrimary()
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
	if _, err := s.router.propose(ctx, write); err != nil {
		// After a deletion, the agent and a command of root may both ask for the new token.
		made := func() bool {
			_, t = s.state().Read().ACLToken(nil, id, 0)
			return t != nil
		}
		if errors.As(err, new(*berth.InvalidError)) {
			if s.awaitACL(ctx, made); t != nil {
				return t.SecretID, nil
			}
		}
		return "", err
	}
	return t.SecretID, nil
}

// makeCLIPolicy leaves a policy that exists as it is: an operator may have widened it.
func (s *server) makeCLIPolicy(ctx context.Context, id, node string) error {
	_, policies := s.state().Read().ACLPolicies(nil)
	if slices.ContainsFunc(policies, func(p *berth.ACLPolicy) bool { return p.ID == id }) {
		return nil
	}
	policy := &berth.ACLPolicy{
		ID: id, Name: "root-cli-" + id[:13], Description: cliDescription + node,
		Rules: fmt.Sprintf(clientCLIRules, node),
	}
	op := &berth.ACLOp{Verb: berth.ACLCreate, Policy: policy}
	_, err := s.router.propose(ctx, &command.ACL{Op: op})
	return err
}
