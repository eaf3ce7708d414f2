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
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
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
		valid := err == nil && rights.Accessor == cliID(s.cfg.NodeName, s.cfg.Server)
		if valid || err != nil && !errors.Is(err, berth.ErrACLNotFound) {
			return known, nil
		}
	}
	if s.leader() == "" {
		return "", berth.ErrNoLeader
	}
	if srv, ok := s.role.(*server); ok {
		return srv.cliToken(ctx, s.cfg.NodeName, true)
	}
	err = berth.ErrNoLeader
	for _, srv := range s.otherServers() { // older ones lack the route
		if !s.home.includes(srv) {
			continue
		}
		err = s.callJSON(ctx, http.MethodPost, srv.Addr, pathCLIToken, nil, &secret, cliTokenTimeout)
		if err == nil {
			break
		}
	}
	return secret, err
}

// serveCLIToken gives a client its token. Servers make their own, so no request yields more.
func (p here) serveCLIToken(w http.ResponseWriter, r *http.Request) {
	node := r.Header.Get(headerNode)
	if node == "" {
		http.Error(w, "the request names no node", http.StatusBadRequest)
		return
	}
	secret, err := p.cliToken(r.Context(), node, false)
	if err != nil {
		answerError(w, err)
		return
	}
	answerJSON(w, secret)
}

// cliToken returns the secret of a node's token, and makes the token if there is none.
func (s *server) cliToken(ctx context.Context, node string, manage bool) (string, error) {
	id, current := cliID(node, manage), s.state().Read()
	if _, t := current.ACLToken(nil, id, s.clock.now()); t != nil {
		return t.SecretID, nil
	}
	t := &berth.ACLToken{
		AccessorID: id, SecretID: berth.NewUUID(), Description: cliDescription + node, Local: true,
	}
	write := &command.ACL{Op: &berth.ACLOp{Verb: berth.ACLCreate, Token: t}}
	primary := s.cfg.ACL.Primary == s.cfg.Datacenter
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
	default: // policies are written in the primary datacenter only
		t.Grants.Templates = []berth.ACLTemplate{{TemplateName: "builtin/dns"}}
	}
	if _, err := s.router.propose(ctx, write); err != nil {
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
