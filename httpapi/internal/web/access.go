package web

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-metrics"

	"berth"
	"berth/internal/acl"
)

// Need is what a client's token must allow for an endpoint.
type Need struct {
	Scope Scope
	What  acl.Resource
	Level acl.Level
}

// Scope says whose name a need is about.
type Scope int

const (
	Undeclared Scope = iota // a mistake: each endpoint says what it needs
	Nothing                 // every client may use the endpoint
	NoName                  // the resource has no names
	OwnNode                 // the node of the agent that was asked
	InPath                  // the name that follows the endpoint's path
	InHandler               // the handler judges, since the names are in the body or in the data
	InAnswer                // the answer leaves out what the token may not read
)

// HeaderAs has the node name of an agent that asks for itself. Only the server port and this process may set it.
const HeaderAs = "X-Berth-As"

// Headers about access control.
const (
	HeaderFiltered  = "X-Consul-Results-Filtered-By-Acls"
	headerWouldDeny = "X-Berth-Would-Deny"
	HeaderWarning   = "X-Berth-Warning"
)

// Authorize finds out what the client may do, and refuses what the endpoint's need does not allow.
func (c *Call) Authorize() error {
	if c.Endpoint.Need.Scope == Nothing {
		return nil
	}
	if err := c.ResolveToken(); err != nil {
		return err
	}
	return c.MayUse()
}

// MayUse refuses what the endpoint's need does not allow.
func (c *Call) MayUse() error {
	switch n := c.Endpoint.Need; n.Scope {
	case NoName:
		return c.May(n.What, n.Level, "")
	case OwnNode:
		return c.May(n.What, n.Level, c.shared.cfg.NodeName)
	case InPath:
		return c.May(n.What, n.Level, c.Tail)
	}
	return nil
}

// ResolveToken finds out what the client may do. A read that waits ends when that may have changed.
func (c *Call) ResolveToken() error {
	if c.Opts.MinIndex == 0 {
		return c.findRights()
	}
	c.Opts.Wake = c.shared.cfg.Store.RightsChanged()
	err := c.findRights()
	if err == nil && c.Rights.Ended != nil {
		c.Opts.Wake = c.Rights.Ended
	}
	return err
}

func (c *Call) findRights() (err error) {
	who := c.shared.cfg.Store
	if agent := c.RequestHeader(HeaderAs); agent != "" && !c.Local && c.Secret == "" {
		c.Rights = who.AgentRights(agent)
		return nil
	}
	if t := c.shared.cfg.Tokens; t != nil && c.Secret != "" && t.Recovery(c.Secret) && who.ACLMode() != berth.ACLOff {
		c.Rights = acl.ForRecovery(c.shared.cfg.NodeName)
		return nil
	}
	if hash := c.RequestHeader(headerTokenHash); hash != "" && c.Arrived() && c.shared.cfg.Certificates != nil {
		c.Rights, err = c.shared.cfg.Certificates.RightsOfHash(c.Ctx, hash)
	} else {
		c.Rights, err = who.Rights(c.Ctx, c.Secret)
	}
	if err == nil && !IsRead(c.Request.Method) && c.Rights.Accessor != berth.ACLAnonymousID {
		c.Ctx = berth.WithAsker(c.Ctx, c.Rights.Accessor)
	}
	return err
}

// May refuses what the token does not allow.
func (c *Call) May(what acl.Resource, level acl.Level, name string) error {
	if r := c.Rights; r.Off || r.Allows(what, level, name) {
		return nil
	}
	return c.Refuse(what, level, name)
}

// Refuse returns the error for a missing right. In a dry run it only notes that, except for access control itself.
func (c *Call) Refuse(what acl.Resource, level acl.Level, name string) error {
	if c.Rights.DryRun && what != acl.ACL {
		c.WouldDeny(what, level, name)
		return nil
	}
	metrics.IncrCounter([]string{"acl", "denied"}, 1)
	return c.Rights.Refusal(what, level, name)
}

// Reads reports whether the token allows one entry of a list. In a dry run it always does, and the whole list is noted.
func (c *Call) Reads(what acl.Resource, name string) bool {
	switch r := c.Rights; {
	case r.Off || r.Allows(what, acl.Read, name):
		return true
	case r.DryRun:
		c.WouldDeny(what, acl.Read, "*")
		return true
	}
	return false
}

// ReadsAll reports whether no node and no service is hidden from the token, so that lists need not be looked at.
func (c *Call) ReadsAll() bool {
	return c.Rights.Off || c.Rights.AllowsAll(acl.Node, acl.Read) && c.Rights.AllowsAll(acl.Service, acl.Read)
}

// ReadsEvery reports whether nothing of a kind is hidden from the token. In a dry run nothing is, and that is noted.
func (c *Call) ReadsEvery(what acl.Resource) bool {
	r := c.Rights
	if r.Off || r.AllowsAll(what, acl.Read) {
		return true
	}
	if r.DryRun {
		c.WouldDeny(what, acl.Read, "*")
	}
	return r.DryRun
}

// ReadsOn reports whether the token allows an instance or check on a node; service is "" for checks of the node itself.
func (c *Call) ReadsOn(node, service string) bool {
	return c.Reads(acl.Node, node) && (service == "" || c.Reads(acl.Service, service))
}

// Visible returns the items that the token may read. The store shares its slices, so what is left of one is a copy.
func Visible[T any](c *Call, items []T, reads func(T) bool) []T {
	if len(items) > longList {
		_ = c.takeTurn() // without a client the request ends at its next step
	}
	for i, x := range items {
		if reads(x) {
			continue
		}
		c.MarkFiltered()
		out := slices.Clone(items[:i:i])
		for _, x := range items[i+1:] {
			if reads(x) {
				out = append(out, x)
			}
		}
		if len(out) == 0 {
			c.LogEmptied()
		}
		return out
	}
	return items
}

// MarkFiltered tells the client that its token does not allow all of the answer.
func (c *Call) MarkFiltered() {
	c.Partial = true
	if c.Rights.Accessor != berth.ACLAnonymousID {
		c.Writer.Header()[HeaderFiltered] = valueTrue
	}
}

// MarkIncomplete tells any client, also one without a token, that the response may lack entries.
func (c *Call) MarkIncomplete() { c.Writer.Header()[HeaderFiltered] = valueTrue }

// maxNoted is how many bytes of a name are noted. Clients without a token choose names, and the servers keep thousands of them.
const maxNoted = 512

// WouldDeny notes, once for each request, what mode deny would refuse.
func (c *Call) WouldDeny(what acl.Resource, level acl.Level, name string) {
	if len(name) > maxNoted {
		name = strings.ToValidUTF8(name[:maxNoted], "") + "*"
	}
	text := fmt.Sprintf("%s:%s %q", what, level, name)
	h := c.Writer.Header()
	if slices.Contains(h[headerWouldDeny], text) {
		return
	}
	h[headerWouldDeny] = append(h[headerWouldDeny], text)
	endpoint := c.Request.Method + " " + c.Endpoint.Path
	metrics.IncrCounterWithLabels([]string{"acl", "would_deny"}, 1, []metrics.Label{{Name: "endpoint", Value: endpoint}, {Name: "resource", Value: what.String()}})
	c.shared.cfg.Store.Note(berth.ACLUse{Accessor: c.Rights.Accessor, Endpoint: endpoint, Resource: what.String(), Level: level.String(), Name: name, Count: 1})
}

// ManagesTokens reports whether the client may see secrets.
func (c *Call) ManagesTokens() bool { return c.Rights.Off || c.Rights.Allows(acl.ACL, acl.Write, "") }

// WritesService reports whether the token may change a service.
func (c *Call) WritesService(name string) bool {
	return name != "" && c.Rights.Allows(acl.Service, acl.Write, name)
}

// MayOnlyRead reports whether the agent that the client has asked lets it only read.
func (c *Call) MayOnlyRead() bool { return c.Request.Header[HeaderReader] != nil }

// HeaderReader is set on requests of clients that may only read. It is forwarded with the request,
// because only the agent that the client has asked can decide this.
const HeaderReader = "X-Berth-Reader"

// headerTokenHash stands for the token of a request that a server passes to a client agent. The server port removes
// it from all that it receives.
const headerTokenHash = "X-Berth-Token-Hash"

// String describes the need as docs/reference/http-api.md does.
func (n Need) String() string {
	right := fmt.Sprintf("%s:%s", n.What, n.Level)
	switch n.Scope {
	case Nothing:
		return "nothing"
	case OwnNode:
		return right + " (local)"
	case InAnswer:
		return right + " (filtered)"
	case NoName:
		return right
	}
	return right + " (named)"
}
