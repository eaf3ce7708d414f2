package store

import (
	"cmp"
	"context"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/acl/policytext"
	"berth/internal/backoff"
	"berth/store/access"
	"berth/store/command"
)

// control is access control: its objects, and what tokens may do.
type control struct {
	writes *writes
	rights *access.Resolver
	notes  *access.Notes
}

// Rights returns what a token may do; "" is a client without one. The error is berth.ErrACLNotFound for an unknown or expired
// token, or says that no server could be asked.
func (c *control) Rights(ctx context.Context, secret string) (*acl.Rights, error) {
	return c.rights.Rights(ctx, secret)
}

// RightsChanged returns a channel that is closed when some token, role or policy changes next.
func (c *control) RightsChanged() <-chan struct{} { return c.rights.Changed() }

// findToken asks the leader for a token that this agent does not have, see `access.Config`. A server without a leader
// judges by its own state, unless it is still loading that.
func (r *router) findToken(ctx context.Context, hash string) (index uint64, err error) {
	if _, err := r.role.pick(true, ""); err != nil {
		return 0, r.role.deniesAlone(err)
	}
	return r.tokenIndex(ctx, hash)
}

func (s *server) deniesAlone(error) error {
	if s.starting() {
		return berth.ErrUnsynced
	}
	return nil
}

// tokenIndex asks the leader from which index on all states have a token; 0: there is none.
func (r *router) tokenIndex(ctx context.Context, hash string) (index uint64, err error) {
	err = r.withServer(ctx, true, func(ctx context.Context, to peer) (err error) {
		index, err = to.token(ctx, hash)
		return err
	})
	return index, err
}

// Note counts a request that mode deny would refuse.
func (c *control) Note(u berth.ACLUse) { c.notes.Add(u) }

// New kinds of refusals go to the leader after usesSoon, and counts each usesEvery.
const (
	usesSoon  = 2 * time.Second
	usesEvery = 30 * time.Second
)

// sendUses takes the notes to the leader until ctx ends.
func (c *control) sendUses(ctx context.Context) error {
	tick := time.NewTicker(usesEvery)
	defer tick.Stop()
	for {
		fresh := c.notes.Fresh.Wait()
		if uses := c.notes.Take(); len(uses) > 0 {
			if _, err := c.writes.propose(ctx, &command.ACL{Uses: uses}); err != nil {
				for _, u := range uses {
					c.notes.Add(u)
				}
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case <-fresh:
			if backoff.Sleep(ctx, usesSoon) != nil {
				return nil
			}
		}
	}
}

// ACLWrite changes one object and returns it as it is stored. The delete of what is not there gives berth.ErrACLNotFound.
func (c *control) ACLWrite(ctx context.Context, op berth.ACLOp) (stored berth.ACLOp, err error) {
	if op.Verb != berth.ACLDelete {
		if op, err = complete(op); err != nil {
			return stored, err
		}
	}
	res, err := c.writes.propose(ctx, &command.ACL{Op: &op})
	return res.ACL, err
}

// complete chooses new IDs, and checks what the state cannot: rules that it accepts today it must accept for ever.
func complete(op berth.ACLOp) (berth.ACLOp, error) {
	switch {
	case op.Policy != nil:
		p := *op.Policy
		setID(op.Verb, &p.ID)
		op.Policy = &p
		if builtin, rules := builtinRules(p.ID); builtin != "" && p.Rules != rules {
			return op, berth.Rejected("Changing the Rules for the builtin " + builtin + " policy is not permitted")
		}
		var err error
		p.Rules, _, err = policytext.Clean(p.Rules)
		return op, err
	case op.Role != nil:
		r := *op.Role
		setID(op.Verb, &r.ID)
		op.Role = &r
		return op, checkTemplates(&r.Grants)
	case op.Token != nil:
		t := *op.Token
		setID(op.Verb, &t.AccessorID)
		setID(op.Verb, &t.SecretID)
		op.Token = &t
		return op, checkTemplates(&t.Grants)
	}
	return op, nil
}

func setID(verb string, id *string) {
	if verb == berth.ACLCreate && *id == "" {
		*id = berth.NewUUID()
	}
}

func builtinRules(id string) (name, rules string) {
	switch id {
	case berth.ACLManagementID:
		return berth.ACLManagementName, acl.ManagementRules
	case berth.ACLReadOnlyID:
		return berth.ACLReadOnlyName, acl.ReadOnlyRules
	}
	return "", ""
}

func checkTemplates(g *berth.ACLGrants) error {
	for _, t := range g.Templates {
		if _, err := acl.Expand(t); err != nil {
			return err
		}
	}
	return nil
}

// ACLBootstrap makes the first management token. With secret "" it gets one.
func (c *control) ACLBootstrap(ctx context.Context, secret string) (*berth.ACLToken, error) {
	settings := c.writes.role.state().Read().ACLSettings()
	if err := settings.MayBootstrap(); err != nil { // everybody may ask: the log has to stay out of it
		return nil, err
	}
	res, err := c.writes.propose(ctx, &command.ACL{Bootstrap: berth.ManagementToken(secret, "Bootstrap Token (Global Management)")})
	return res.ACL.Token, err
}

// ACLStatus says which mode is in force, and what the servers want.
func (c *control) ACLStatus(context.Context) (berth.ACLStatus, error) {
	s := c.writes.role.state().Read().ACLSettings()
	out := berth.ACLStatus{Mode: c.rights.Mode(), Wanted: map[string]string{}, Bootstrapped: s.Bootstrapped, Primary: c.writes.cfg.ACL.Primary}
	out.OldAgents = c.writes.role.holdsACL()
	for _, srv := range c.writes.directory.Servers() {
		if srv.Status == berth.MemberAlive {
			out.Wanted[srv.Name] = cmp.Or(srv.ACL, berth.ACLOff)
		}
	}
	return out, nil
}

// ACLForgetUses empties that list, for one token or for all.
func (c *control) ACLForgetUses(ctx context.Context, accessor string) error {
	_, err := c.writes.propose(ctx, &command.ACL{Forget: cmp.Or(accessor, "*")})
	return err
}

// ACLMode is the mode in force.
func (c *control) ACLMode() string { return c.rights.Mode() }

// AgentRights are what an agent may do when it asks for itself.
func (c *control) AgentRights(node string) *acl.Rights { return c.rights.Agent(node) }

// ACLAdopt lets the leader replace this datacenter's shared objects by those of the primary one.
func (c *control) ACLAdopt(ctx context.Context) error {
	cfg := c.writes.cfg
	if cfg.ACL.Primary == cfg.Datacenter {
		return berth.Rejected("this is the primary datacenter: the others copy from it")
	}
	_, err := c.writes.propose(ctx, &command.ACL{Source: cfg.ACL.Primary})
	return err
}
