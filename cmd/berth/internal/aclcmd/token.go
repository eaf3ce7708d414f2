package aclcmd

import (
	"time"

	"berth"

	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/client"
)

var aclTokenSpecs = []cli.Spec{
	{
		Name: "acl token create", Synopsis: "Create a token",
		Help: "Clients send the SecretID. The AccessorID is public: it names the token in logs and commands.",
		New:  func() cli.Action { return new(tokenCreate) },
	},
	{Name: "acl token read", Synopsis: "Show a token", New: func() cli.Action { return &tokenRead{aclTarget: aclTarget{kind: tokenKind}} }},
	{
		Name: "acl token update", Synopsis: "Change a token's permissions",
		Help: "Each list that is given replaces the existing one, -append-... adds to it, and the rest stays.",
		New:  func() cli.Action { return &tokenUpdate{aclTarget: aclTarget{kind: tokenKind}} },
	},
	{
		Name: "acl token clone", Synopsis: "Create a token with the permissions of another",
		New: func() cli.Action { return &tokenClone{aclTarget: aclTarget{kind: tokenKind}} },
	},
	{Name: "acl token delete", Synopsis: "Delete a token", New: func() cli.Action { return &aclDelete{aclTarget: aclTarget{kind: tokenKind}} }},
	{Name: "acl token list", Synopsis: "List the tokens", New: func() cli.Action { return &aclListing{kind: tokenKind} }},
}

type tokenCreate struct {
	aclOutput
	grantFlags
	vars                          cli.Pairs
	description, accessor, secret string
	local                         bool
	ttl                           time.Duration
}

func (c *tokenCreate) Flags(f *cli.FlagSet) {
	f.Server()
	c.tokenFlags(f)
	f.StringVar(&c.description, "description", "", "description of the token")
	f.StringVar(&c.accessor, "accessor", "", "AccessorID, a UUID; empty generates one")
	f.StringVar(&c.secret, "secret", "", "SecretID, a UUID; empty generates one")
	f.BoolVar(&c.local, "local", false, "valid only in the datacenter that creates it")
	f.DurationVar(&c.ttl, "expires-ttl", 0, "lifetime of the token, such as 24h; 0 never expires")
	c.define(f, tokenKind, "", "")
	varsFlag(f, &c.vars)
}

func (c *tokenCreate) Run(e *cli.Env, _ []string) int {
	grants, err := c.grants(e, c.vars)
	t := apitypes.ACLToken{
		AccessorID: c.accessor, SecretID: c.secret, Description: c.description, Local: c.local,
		ExpirationTTL: berth.Duration(c.ttl), ACLGrants: grants.ACLGrants, Roles: grants.Roles,
	}
	if err == nil {
		t, err = e.Agent.ACL().Tokens().Create(e.Ctx, t)
	}
	return c.object(e, "creating token", newToken(t), err)
}

type tokenRead struct {
	aclOutput
	aclTarget
	self, expanded bool
}

func (c *tokenRead) Flags(f *cli.FlagSet) {
	f.Server()
	c.tokenFlags(f)
	c.aclTarget.flags(f)
	f.BoolVar(&c.self, "self", false, "show the token of this request")
	f.BoolVar(&c.expanded, "expanded", false, "also show its roles and policies in full")
}

func (c *tokenRead) Run(e *cli.Env, _ []string) int {
	r, err := aclRef{id: client.OwnToken}, error(nil)
	if !c.self {
		r, err = c.ref(e)
	}
	var t apitypes.ACLExpandedToken
	if err == nil {
		t, err = e.Agent.ACL().ReadToken(e.Ctx, r.id, c.expanded)
	}
	return c.object(e, "reading token", (*aclToken)(&t), err)
}

type tokenUpdate struct {
	aclOutput
	aclTarget
	grantUpdate
	description                      string
	policies, roles, services, nodes bool // merge instead of replace, as Consul's commands had it before -append-...
}

func (c *tokenUpdate) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
	c.aclTarget.flags(f)
	f.StringVar(&c.description, "description", "", "description of the token")
	c.define(f, tokenKind, "; replaces the existing ones")
	f.BoolVar(&c.policies, "merge-policies", false, "add the given policies; the same as -append-policy-...")
	f.BoolVar(&c.roles, "merge-roles", false, "add the given roles; the same as -append-role-...")
	f.BoolVar(&c.services, "merge-service-identities", false, "add the given ones; the same as -append-service-identity")
	f.BoolVar(&c.nodes, "merge-node-identities", false, "add the given ones; the same as -append-node-identity")
}

func (c *tokenUpdate) Run(e *cli.Env, _ []string) int {
	tokens := e.Agent.ACL().Tokens()
	t, err := readTarget(e, tokens, &c.aclTarget)
	if err != nil {
		return aclview.Failed(e, "reading token", err)
	}
	given, more, instead, err := c.grantUpdate.read(e)
	if err != nil {
		return aclview.Failed(e, "updating token", err)
	}
	grants := aclGrants{t.ACLGrants, t.Roles}
	if c.noMerge {
		grants = aclGrants{}
	}
	if c.noMerge || e.Flags.Given("description") {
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
	grants.replace(instead)
	grants.replace(given)
	grants.add(more)
	t.ACLGrants, t.Roles = grants.ACLGrants, grants.Roles
	t, err = tokens.Update(e.Ctx, t.AccessorID, t)
	return c.object(e, "updating token", newToken(t), err)
}

type tokenClone struct {
	aclOutput
	aclTarget
	description string
}

func (c *tokenClone) Flags(f *cli.FlagSet) {
	f.Server()
	c.tokenFlags(f)
	c.aclTarget.flags(f)
	f.StringVar(&c.description, "description", "", "description of the new token; empty copies the original's")
}

func (c *tokenClone) Run(e *cli.Env, _ []string) int {
	r, err := c.ref(e)
	var t apitypes.ACLToken
	if err == nil {
		t, err = e.Agent.ACL().CloneToken(e.Ctx, r.id, c.description)
	}
	return c.object(e, "cloning token", newToken(t), err)
}
