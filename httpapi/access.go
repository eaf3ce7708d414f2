package httpapi

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-metrics"

	"berth"
	"berth/internal/acl"
)

// need is what a client's token must allow for an endpoint.
type need struct {
	scope scope
	what  acl.Resource
	level acl.Level
}

// scope says whose name a need is about.
type scope int

const (
	undeclared scope = iota // a mistake: each endpoint says what it needs
	nothing                 // every client may use the endpoint
	noName                  // the resource has no names
	ownNode                 // the node of the agent that was asked
	inPath                  // the name that follows the endpoint's path
	inHandler               // the handler judges, since the names are in the body or in the data
	inAnswer                // the answer leaves out what the token may not read
)

// headerAs has the node name of an agent that asks for itself. Only the server port and this process may set it.
const headerAs = "X-Berth-As"

// Headers about access control.
const (
	headerFiltered  = "X-Consul-Results-Filtered-By-Acls"
	headerWouldDeny = "X-Berth-Would-Deny"
	headerWarning   = "X-Berth-Warning"
)

// judge finds out what the client may do, and refuses what the endpoint's need does not allow.
func (c *call) judge() error {
	if c.endpoint.need.scope == nothing {
		return nil
	}
	if err := c.resolve(); err != nil {
		return err
	}
	return c.mayUse()
}

// mayUse refuses what the endpoint's need does not allow.
func (c *call) mayUse() error {
	switch n := c.endpoint.need; n.scope {
	case noName:
		return c.may(n.what, n.level, "")
	case ownNode:
		return c.may(n.what, n.level, c.s.cfg.Self.NodeName)
	case inPath:
		return c.may(n.what, n.level, c.tail)
	}
	return nil
}

// resolve finds out what the client may do. A read that waits ends when that may have changed.
func (c *call) resolve() (err error) {
	who := c.s.cfg.Store
	if c.opts.MinIndex > 0 {
		c.opts.Wake = who.RightsChanged()
	}
	if agent := c.header(headerAs); agent != "" && !c.local && c.secret == "" {
		c.rights = who.AgentRights(agent)
		return nil
	}
	if t := c.s.cfg.Tokens; t != nil && c.secret != "" && t.Recovery(c.secret) && who.ACLMode() != berth.ACLOff {
		c.rights = acl.ForRecovery(c.s.cfg.Self.NodeName)
		return nil
	}
	if hash := c.header(headerTokenHash); hash != "" && c.arrived() && c.s.cfg.Certificates != nil {
		c.rights, err = c.s.cfg.Certificates.RightsOfHash(c.ctx, hash)
	} else {
		c.rights, err = who.Rights(c.ctx, c.secret)
	}
	if err == nil && !reads(c.r.Method) && c.rights.Accessor != berth.ACLAnonymousID {
		c.ctx = berth.WithAsker(c.ctx, c.rights.Accessor)
	}
	return err
}

// may refuses what the token does not allow.
func (c *call) may(what acl.Resource, level acl.Level, name string) error {
	if r := c.rights; r.Off || r.Allows(what, level, name) {
		return nil
	}
	return c.refuse(what, level, name)
}

// refuse returns the error for a missing right. In a dry run it only notes that, except for access control itself.
func (c *call) refuse(what acl.Resource, level acl.Level, name string) error {
	if c.rights.DryRun && what != acl.ACL {
		c.wouldDeny(what, level, name)
		return nil
	}
	metrics.IncrCounter([]string{"acl", "denied"}, 1)
	return c.rights.Refusal(what, level, name)
}

// reads tells whether the token allows one entry of a list. In a dry run it always does, and the whole list is noted.
func (c *call) reads(what acl.Resource, name string) bool {
	switch r := c.rights; {
	case r.Off || r.Allows(what, acl.Read, name):
		return true
	case r.DryRun:
		c.wouldDeny(what, acl.Read, "*")
		return true
	}
	return false
}

// readsAll tells whether no node and no service is hidden from the token, so that lists need not be looked at.
func (c *call) readsAll() bool {
	return c.rights.Off || c.rights.AllowsAll(acl.Node, acl.Read) && c.rights.AllowsAll(acl.Service, acl.Read)
}

// readsEvery reports whether nothing of a kind is hidden from the token. In a dry run nothing is, and that is noted.
func (c *call) readsEvery(what acl.Resource) bool {
	r := c.rights
	if r.Off || r.AllowsAll(what, acl.Read) {
		return true
	}
	if r.DryRun {
		c.wouldDeny(what, acl.Read, "*")
	}
	return r.DryRun
}

// readsOn tells whether the token allows an instance or check on a node; service is "" for checks of the node itself.
func (c *call) readsOn(node, service string) bool {
	return c.reads(acl.Node, node) && (service == "" || c.reads(acl.Service, service))
}

// visible returns the items that the token may read. The store shares its slices, so what is left of one is a copy.
func visible[T any](c *call, items []T, reads func(T) bool) []T {
	if len(items) > longList {
		_ = c.takeTurn() // without a client the request ends at its next step
	}
	for i, x := range items {
		if reads(x) {
			continue
		}
		c.hidden()
		out := slices.Clone(items[:i:i])
		for _, x := range items[i+1:] {
			if reads(x) {
				out = append(out, x)
			}
		}
		if len(out) == 0 {
			c.logEmptied()
		}
		return out
	}
	return items
}

// hidden tells the client that its token does not allow all of the answer.
func (c *call) hidden() {
	c.partial = true
	if c.rights.Accessor != berth.ACLAnonymousID {
		c.w.Header()[headerFiltered] = valueTrue
	}
}

// maxNoted is how many bytes of a name are noted. Clients without a token choose names, and the servers keep thousands of them.
const maxNoted = 512

// wouldDeny notes, once for each request, what mode deny would refuse.
func (c *call) wouldDeny(what acl.Resource, level acl.Level, name string) {
	if len(name) > maxNoted {
		name = strings.ToValidUTF8(name[:maxNoted], "") + "*"
	}
	text := fmt.Sprintf("%s:%s %q", what, level, name)
	h := c.w.Header()
	if slices.Contains(h[headerWouldDeny], text) {
		return
	}
	h[headerWouldDeny] = append(h[headerWouldDeny], text)
	endpoint := c.r.Method + " " + c.endpoint.path
	metrics.IncrCounterWithLabels([]string{"acl", "would_deny"}, 1, []metrics.Label{{Name: "endpoint", Value: endpoint}, {Name: "resource", Value: what.String()}})
	c.s.cfg.Store.Note(berth.ACLUse{Accessor: c.rights.Accessor, Endpoint: endpoint, Resource: what.String(), Level: level.String(), Name: name, Count: 1})
}
