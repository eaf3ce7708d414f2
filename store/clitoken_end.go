package store

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/store/command"
	"berth/store/member"
)

const (
	cliSweepEvery = time.Minute
	cliSweepPause = 50 * time.Millisecond // a burst of changes costs one look at all tokens
	// cliForgetAfter is how long a server runs before it trusts that gossip knows every member.
	cliForgetAfter = 10 * time.Minute
)

// hostToken is root's token on a host of this datacenter.
type hostToken struct {
	*berth.ACLToken
	node   string
	server bool
}

// hostTokens recognizes the tokens by their IDs, because an operator's clone has the same description.
func (s *server) hostTokens() (found []hostToken) {
	_, all := s.state().Read().ACLTokens(nil, s.clock.now())
	for _, t := range all {
		node, ok := strings.CutPrefix(t.Description, cliDescription)
		if !ok || !t.Local && !s.inPrimary() {
			continue
		}
		switch t.AccessorID {
		case cliID(node, false):
			found = append(found, hostToken{t, node, false})
		case cliID(node, true), cliID(s.cfg.Datacenter+"/"+node, true):
			found = append(found, hostToken{t, node, true})
		}
	}
	return found
}

// EndCLIToken revokes this host's token, as the host leaves for good. The leader cannot tell that from a client's
// shutdown.
func (e *Enrollment) EndCLIToken(ctx context.Context) error {
	s := e.store
	if s.ACLMode() == berth.ACLOff {
		return nil
	}
	if srv, ok := s.role.(*server); ok {
		return srv.revokeCLITokens(ctx, s.cfg.NodeName)
	}
	_, err := e.askForCLIToken(ctx, pathCLIToken+"?end=true")
	return err
}

// revokeCLITokens deletes what berth has made for root on a node of this datacenter. It works on any server, and
// without the primary datacenter. An agent that can still reach the servers fetches a new token.
func (s *server) revokeCLITokens(ctx context.Context, node string) error {
	return s.endCLITokens(ctx, func(of string, _ bool) bool { return strings.EqualFold(of, node) })
}

// endCLITokens deletes tokens before their policies, because an agent keeps a valid token even if it grants nothing.
// No raft command deletes both at once, so a second pass takes a token that an agent has fetched in between.
func (s *server) endCLITokens(ctx context.Context, ended func(node string, server bool) bool) error {
	deleteTokens := func() error {
		for _, t := range s.hostTokens() {
			if ended(t.node, t.server) {
				if err := s.deleteToken(ctx, t.AccessorID); err != nil {
					return err
				}
				s.log.Info("root's token has ended with its host's membership", "node", t.node)
			}
		}
		return nil
	}
	if err := deleteTokens(); err != nil {
		return err
	}
	if err := s.deleteCLIPolicies(ctx, func(node string) bool { return ended(node, false) }); err != nil {
		return err
	}
	return deleteTokens()
}

// deleteCLIPolicies spares a policy whose rules an operator has changed. Without its token it grants nothing.
func (s *server) deleteCLIPolicies(ctx context.Context, ended func(node string) bool) error {
	if !s.inPrimary() {
		return nil
	}
	_, policies := s.state().Read().ACLPolicies(nil)
	for _, p := range policies {
		node, ok := strings.CutPrefix(p.Description, cliDescription)
		if ok && ended(node) && p.ID == cliID(node, false) && p.Rules == fmt.Sprintf(clientCLIRules, node) {
			if err := s.deleteACL(ctx, berth.ACLOp{Policy: &berth.ACLPolicy{ID: p.ID}}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *server) deleteToken(ctx context.Context, accessor string) error {
	return s.deleteACL(ctx, berth.ACLOp{Token: &berth.ACLToken{AccessorID: accessor}})
}

// deleteACL returns once this server's state lacks the object too, so that root's next request does not use it.
func (s *server) deleteACL(ctx context.Context, op berth.ACLOp) error {
	op.Verb = berth.ACLDelete
	res, err := s.router.propose(ctx, &command.ACL{Op: &op})
	if errors.Is(err, berth.ErrACLNotFound) {
		return nil
	}
	if err == nil {
		s.awaitACL(ctx, func() bool { return s.state().Read().Index() >= res.Index })
	}
	return err
}

// replaceCLITokens ends root's token on every host; the agents fetch new ones. It works on any server, and needs the
// primary datacenter. Another datacenter that is unreachable keeps its local tokens, which only its servers store.
func (s *server) replaceCLITokens(ctx context.Context) error {
	if s.state().Read().ACLSettings().Mode == "" {
		return nil
	}
	if err := s.deleteCLITokens(ctx); err != nil {
		return err
	}
	for name := range s.federation() {
		if name == s.cfg.Datacenter || name == s.cfg.ACL.Primary {
			continue
		}
		if err := s.callCLITokens(ctx, name, http.MethodDelete, nil); err != nil {
			s.log.Warn("root's tokens in another datacenter were not replaced", "datacenter", name, "err", err)
		}
	}
	if s.inPrimary() {
		return nil
	}
	return s.callCLITokens(ctx, s.cfg.ACL.Primary, http.MethodDelete, nil)
}

// deleteCLITokens deletes all tokens of root that this datacenter writes.
func (s *server) deleteCLITokens(ctx context.Context) error {
	for _, t := range s.hostTokens() {
		if err := s.deleteToken(ctx, t.AccessorID); err != nil {
			return err
		}
	}
	return s.deleteWANTokens(ctx, func(string) bool { return true })
}

func (p here) serveDeleteCLITokens(w http.ResponseWriter, r *http.Request) {
	if p.refusedNonServer(w, r) || p.refused(w, r) {
		return
	}
	if err := p.deleteCLITokens(r.Context()); err != nil {
		answerError(w, err)
	}
}

// keepCLITokens is the leader loop that ends root's tokens with their hosts' membership, and keeps the WAN tokens in
// step with them.
func (s *server) keepCLITokens(ctx context.Context) {
	retry := backoff.Backoff{Min: cliSweepPause, Max: 5 * time.Second}
	var before map[string]berth.Member
	for ctx.Err() == nil {
		lan, wan, rules := s.changed.members.Wait(), s.changed.wan.Wait(), s.changed.acl.Wait()
		now := s.indexed().byName
		err := s.sweepCLITokens(ctx, before, now)
		if err == nil {
			before = now
			err = s.syncWANTokens(ctx)
		}
		if err != nil {
			s.log.Debug("update the tokens of root's commands, will try again", "err", err)
			_ = retry.Wait(ctx)
			continue
		}
		retry.Reset()
		_ = backoff.Sleep(ctx, cliSweepPause)
		select {
		case <-ctx.Done():
		case <-lan:
		case <-wan:
		case <-rules:
		case <-time.After(cliSweepEvery):
		}
	}
}

// sweepCLITokens takes the members at the last sweep and now, by their names in lower case.
func (s *server) sweepCLITokens(ctx context.Context, before, now map[string]berth.Member) error {
	if len(now) == 0 { // gossip does not run
		return nil
	}
	settled := time.Since(s.born) > cliForgetAfter
	ended := func(node string, server bool) bool {
		was, wasMember := before[strings.ToLower(node)]
		m, isMember := now[strings.ToLower(node)]
		switch {
		case !isMember:
			return wasMember || settled && s.state().Read().Check(node, berth.NodeHealthCheckID) == nil
		case m.Status == berth.MemberLeft: // a client also leaves gossip when it stops
			return server || was.Status == berth.MemberFailed
		}
		_, isServer := member.ParseServer(m)
		return m.Status == berth.MemberAlive && isServer != server && node != s.cfg.NodeName
	}
	if err := s.endCLITokens(ctx, ended); err != nil {
		return err
	}
	present := map[string]bool{}
	for _, srv := range member.Servers(s.Members(true)) {
		present[srv.Datacenter] = present[srv.Datacenter] || srv.Status != berth.MemberLeft
	}
	// A datacenter whose last server has left has no leader to do this.
	return s.deleteWANTokens(ctx, func(dc string) bool {
		stays, known := present[dc]
		return dc != s.cfg.Datacenter && !stays && (known || settled)
	})
}
