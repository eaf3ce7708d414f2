package main

import (
	"time"

	"berth/internal/client"
)

var aclTokenSpecs = []spec{
	{
		name: "acl token create", synopsis: "Create a token",
		help: "Clients send the SecretID. The AccessorID is public: it names the token in logs and commands.",
		make: func() action { return new(tokenCreate) },
	},
	{name: "acl token read", synopsis: "Show a token", make: func() action { return &tokenRead{aclTarget: aclTarget{kind: tokenKind}} }},
	{
		name: "acl token update", synopsis: "Change a token's permissions",
		help: "Each list that is given replaces the existing one, -append-... adds to it, and the rest stays.",
		make: func() action { return &tokenUpdate{aclTarget: aclTarget{kind: tokenKind}} },
	},
	{
		name: "acl token clone", synopsis: "Create a token with the permissions of another",
		make: func() action { return &tokenClone{aclTarget: aclTarget{kind: tokenKind}} },
	},
	{name: "acl token delete", synopsis: "Delete a token", make: func() action { return &aclDelete{aclTarget: aclTarget{kind: tokenKind}} }},
	{name: "acl token list", synopsis: "List the tokens", make: func() action { return &aclListing{kind: tokenKind} }},
}

type tokenCreate struct {
	aclOutput
	grantFlags
	vars                          pairs
	description, accessor, secret string
	local                         bool
	ttl                           time.Duration
}

func (c *tokenCreate) flags(f *flagSet) {
	f.server()
	c.tokenFlags(f)
	f.StringVar(&c.description, "description", "", "description of the token")
	f.StringVar(&c.accessor, "accessor", "", "AccessorID, a UUID; empty generates one")
	f.StringVar(&c.secret, "secret", "", "SecretID, a UUID; empty generates one")
	f.BoolVar(&c.local, "local", false, "valid only in the datacenter that creates it")
	f.DurationVar(&c.ttl, "expires-ttl", 0, "lifetime of the token, such as 24h; 0 never expires")
	c.define(f, tokenKind, "", "")
	varsFlag(f, &c.vars)
}

func (c *tokenCreate) run(e *env, _ []string) int {
	t := &aclToken{AccessorID: c.accessor, SecretID: c.secret, Description: c.description, Local: c.local}
	if c.ttl != 0 {
		t.ExpirationTTL = c.ttl.String()
	}
	var err error
	if t.aclGrants, err = c.grants(e, c.vars); err == nil {
		t, err = putObject(e, tokenKind.one, t)
	}
	return c.object(e, "creating token", t, err)
}

type tokenRead struct {
	aclOutput
	aclTarget
	self, expanded bool
}

func (c *tokenRead) flags(f *flagSet) {
	f.server()
	c.tokenFlags(f)
	c.aclTarget.flags(f)
	f.BoolVar(&c.self, "self", false, "show the token of this request")
	f.BoolVar(&c.expanded, "expanded", false, "also show its roles and policies in full")
}

func (c *tokenRead) run(e *env, _ []string) int {
	path, err := tokenKind.one+"/self", error(nil)
	if !c.self {
		path, err = c.path(e)
	}
	q := client.Query()
	if c.expanded {
		q.Set("expanded", "true")
	}
	t := new(aclToken)
	if err == nil {
		err = e.agent.Get(e.ctx, path, q, t)
	}
	return c.object(e, "reading token", t, err)
}

type tokenUpdate struct {
	aclOutput
	aclTarget
	grantUpdate
	description                      string
	policies, roles, services, nodes bool // merge instead of replace, as Consul's commands had it before -append-...
}

func (c *tokenUpdate) flags(f *flagSet) {
	c.metaFlags(f)
	c.aclTarget.flags(f)
	f.StringVar(&c.description, "description", "", "description of the token")
	c.define(f, tokenKind, "; replaces the existing ones")
	f.BoolVar(&c.policies, "merge-policies", false, "add the given policies; the same as -append-policy-...")
	f.BoolVar(&c.roles, "merge-roles", false, "add the given roles; the same as -append-role-...")
	f.BoolVar(&c.services, "merge-service-identities", false, "add the given ones; the same as -append-service-identity")
	f.BoolVar(&c.nodes, "merge-node-identities", false, "add the given ones; the same as -append-node-identity")
}

func (c *tokenUpdate) run(e *env, _ []string) int {
	t := new(aclToken)
	if err := c.aclTarget.read(e, t); err != nil {
		return e.aclFailed("reading token", err)
	}
	given, more, instead, err := c.grantUpdate.read(e)
	if err != nil {
		return e.aclFailed("updating token", err)
	}
	if c.noMerge {
		t.aclGrants = aclGrants{}
	}
	if c.noMerge || e.flags.given("description") {
		t.Description = c.description
	}
	if c.policies {
		more.Policies, given.Policies = append(more.Policies, given.Policies...), nil
	}
	if c.roles {
		more.Roles, given.Roles = append(more.Roles, given.Roles...), nil
	}
	if c.services {
		more.ServiceIdentities, given.ServiceIdentities = append(more.ServiceIdentities, given.ServiceIdentities...), nil
	}
	if c.nodes {
		more.NodeIdentities, given.NodeIdentities = append(more.NodeIdentities, given.NodeIdentities...), nil
	}
	t.replace(instead)
	t.replace(given)
	t.add(more)
	t.aclMeta = aclMeta{}
	t, err = putObject(e, tokenKind.one+"/"+client.Segment(t.AccessorID), t)
	return c.object(e, "updating token", t, err)
}

type tokenClone struct {
	aclOutput
	aclTarget
	description string
}

func (c *tokenClone) flags(f *flagSet) {
	f.server()
	c.tokenFlags(f)
	c.aclTarget.flags(f)
	f.StringVar(&c.description, "description", "", "description of the new token; empty copies the original's")
}

func (c *tokenClone) run(e *env, _ []string) int {
	path, err := c.path(e)
	t := new(aclToken)
	if err == nil {
		err = e.agent.Put(e.ctx, path+"/clone", nil, map[string]string{"Description": c.description}, t)
	}
	return c.object(e, "cloning token", t, err)
}
