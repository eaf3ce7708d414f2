package hosttoken

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/store/command"
	"berth/store/internal/membership"
	"berth/store/internal/rpc"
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

// asHostToken recognizes a token by its ID, because an operator's clone has the same description.
func asHostToken(t *berth.ACLToken, datacenter string) (_ hostToken, ok bool) {
	node, ok := strings.CutPrefix(t.Description, cliDescription)
	if !ok {
		return hostToken{}, false
	}
	server := t.AccessorID == ID(node, true) || t.AccessorID == ID(datacenter+"/"+node, true)
	return hostToken{t, node, server}, server || t.AccessorID == ID(node, false)
}

// hostTokens returns those that this datacenter writes.
func (s *Issuer) hostTokens() (found []hostToken) {
	_, all := s.cfg.Store.State().Read().ACLTokens(nil, s.cfg.Store.Now())
	for _, t := range all {
		if own, ok := asHostToken(t, s.cfg.Self.Datacenter); ok && (t.Local || s.cfg.Self.InPrimary()) {
			found = append(found, own)
		}
	}
	return found
}

// End revokes this host's token, as the host leaves for good. The leader cannot tell that from a client's
// shutdown.
func (s *Holder) End(ctx context.Context) error {
	if s.cfg.Authorizer.ACLMode() == berth.ACLOff {
		return nil
	}
	if srv := s.cfg.Issuer; srv != nil {
		return srv.Revoke(ctx, s.cfg.Self.NodeName)
	}
	_, err := s.askForCLIToken(ctx, PathToken+"?end=true")
	return err
}

// Revoke deletes what berth has made for root on nodes of this datacenter. It works on any server, and
// without the primary datacenter. An agent that can still reach the servers fetches a new token.
func (s *Issuer) Revoke(ctx context.Context, nodes ...string) error {
	return s.endCLITokens(ctx, func(of string, _ bool) bool {
		return slices.ContainsFunc(nodes, func(node string) bool { return strings.EqualFold(of, node) })
	})
}

// endCLITokens deletes tokens before their policies, because an agent keeps a valid token even if it grants nothing.
// No raft command deletes both at once, so a second pass takes a token that an agent has fetched in between.
func (s *Issuer) endCLITokens(ctx context.Context, ended func(node string, server bool) bool) error {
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
func (s *Issuer) deleteCLIPolicies(ctx context.Context, ended func(node string) bool) error {
	if !s.cfg.Self.InPrimary() {
		return nil
	}
	_, policies := s.cfg.Store.State().Read().ACLPolicies(nil)
	for _, p := range policies {
		if node, ok := unchangedPolicy(p); ok && ended(node) {
			if err := s.deleteACL(ctx, berth.ACLOp{Policy: &berth.ACLPolicy{ID: p.ID}}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Issuer) deleteToken(ctx context.Context, accessor string) error {
	return s.deleteACL(ctx, berth.ACLOp{Token: &berth.ACLToken{AccessorID: accessor}})
}

// deleteACL returns once this server's state lacks the object too, so that root's next request does not use it.
func (s *Issuer) deleteACL(ctx context.Context, op berth.ACLOp) error {
	op.Verb = berth.ACLDelete
	res, err := s.cfg.Store.Propose(ctx, &command.ACL{Op: &op})
	if errors.Is(err, berth.ErrACLNotFound) {
		return nil
	}
	if err == nil {
		awaitACL(ctx, s.cfg.Store, func() bool { return s.cfg.Store.State().Read().Index() >= res.Index })
	}
	return err
}

// ReplaceAll ends root's token on every host; the agents fetch new ones. It works on any server, and needs the
// primary datacenter. Another datacenter that is unreachable keeps its local tokens, which only its servers store.
func (s *Issuer) ReplaceAll(ctx context.Context) error {
	if s.cfg.Store.State().Read().ACLSettings().Mode == "" {
		return nil
	}
	if err := s.deleteCLITokens(ctx); err != nil {
		return err
	}
	for name := range s.cfg.Directory.Federation() {
		if name == s.cfg.Self.Datacenter || name == s.cfg.Self.Primary {
			continue
		}
		if err := s.callCLITokens(ctx, name, http.MethodDelete, nil); err != nil {
			s.log.Warn("root's tokens in another datacenter were not replaced", "datacenter", name, "err", err)
		}
	}
	if s.cfg.Self.InPrimary() {
		return nil
	}
	return s.callCLITokens(ctx, s.cfg.Self.Primary, http.MethodDelete, nil)
}

// deleteCLITokens deletes all tokens of root that this datacenter writes.
func (s *Issuer) deleteCLITokens(ctx context.Context) error {
	for _, t := range s.hostTokens() {
		if err := s.deleteToken(ctx, t.AccessorID); err != nil {
			return err
		}
	}
	return s.deleteWANTokens(ctx, func(string) bool { return true })
}

// ServeDelete ends this datacenter's tokens for another one. It is for the leader, and for servers only.
func (s *Issuer) ServeDelete(w http.ResponseWriter, r *http.Request) {
	if err := s.deleteCLITokens(r.Context()); err != nil {
		rpc.WriteError(w, err)
	}
}

// Run is the leader loop that ends root's tokens with their hosts' membership, and keeps the WAN tokens in
// step with them.
func (s *Issuer) Run(ctx context.Context) {
	retry := backoff.Backoff{Min: cliSweepPause, Max: 5 * time.Second}
	var before map[string]berth.Member
	for ctx.Err() == nil {
		lan, wan, rules := s.cfg.Directory.LANChanged.Wait(), s.cfg.Directory.WANChanged.Wait(), s.cfg.Store.ACLChanged()
		now := s.cfg.Directory.Indexed().ByName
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
func (s *Issuer) sweepCLITokens(ctx context.Context, before, now map[string]berth.Member) error {
	if len(now) == 0 { // gossip does not run
		return nil
	}
	settled := time.Since(s.born) > cliForgetAfter
	ended := func(node string, server bool) bool {
		was, wasMember := before[strings.ToLower(node)]
		m, isMember := now[strings.ToLower(node)]
		switch {
		case !isMember:
			return wasMember || settled && !membership.HasAgent(s.cfg.Store.State().Read(), node)
		case m.Status == berth.MemberLeft: // a client also leaves gossip when it stops
			return server || was.Status == berth.MemberFailed
		}
		_, isServer := member.ParseServer(m)
		return m.Status == berth.MemberAlive && isServer != server && node != s.cfg.Self.NodeName
	}
	if err := s.endCLITokens(ctx, ended); err != nil {
		return err
	}
	present := map[string]bool{}
	for _, srv := range member.Servers(s.cfg.Directory.Members(true)) {
		present[srv.Datacenter] = present[srv.Datacenter] || srv.Status != berth.MemberLeft
	}
	// A datacenter whose last server has left has no leader to do this.
	return s.deleteWANTokens(ctx, func(dc string) bool {
		stays, known := present[dc]
		return dc != s.cfg.Self.Datacenter && !stays && (known || settled)
	})
}
