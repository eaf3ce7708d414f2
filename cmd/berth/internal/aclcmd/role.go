package aclcmd

import (
	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
)

var aclRoleSpecs = []cli.Spec{
	{Name: "acl role create", Synopsis: "Create a role: a named set of policies for several tokens", New: func() cli.Action { return new(roleCreate) }},
	{Name: "acl role read", Synopsis: "Show a role", New: func() cli.Action { return &aclRead{aclTarget: aclTarget{kind: roleKind}} }},
	{
		Name: "acl role update", Synopsis: "Change a role",
		Help: "What is given is added, and the rest stays, unless -no-merge is given. With -id, -name is the new name.",
		New:  func() cli.Action { return &roleUpdate{aclTarget: aclTarget{kind: roleKind}} },
	},
	{Name: "acl role delete", Synopsis: "Delete a role, also from tokens", New: func() cli.Action { return &aclDelete{aclTarget: aclTarget{kind: roleKind}} }},
	{Name: "acl role list", Synopsis: "List the roles", New: func() cli.Action { return &aclListing{kind: roleKind} }},
}

type roleCreate struct {
	aclOutput
	grantFlags
	vars              cli.Pairs
	name, description string
}

func (c *roleCreate) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
	f.StringVar(&c.name, "name", "", "name of the role")
	f.StringVar(&c.description, "description", "", "description of the role")
	c.define(f, roleKind, "", "")
	varsFlag(f, &c.vars)
}

func (c *roleCreate) Run(e *cli.Env, _ []string) int {
	if c.name == "" {
		return e.Errorf("Error creating role: give its -name")
	}
	grants, err := c.grants(e, c.vars)
	r := apitypes.ACLRole{Name: c.name, Description: c.description, ACLGrants: grants.ACLGrants}
	if err == nil {
		r, err = e.Agent.ACL().Roles().Create(e.Ctx, r)
	}
	return c.object(e, "creating role", newRole(r), err)
}

type roleUpdate struct {
	aclOutput
	aclTarget
	grantUpdate
	description string
}

func (c *roleUpdate) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
	c.aclTarget.flags(f)
	f.StringVar(&c.description, "description", "", "description of the role")
	c.define(f, roleKind, "; keeps the existing ones")
}

func (c *roleUpdate) Run(e *cli.Env, _ []string) int {
	roles := e.Agent.ACL().Roles()
	r, err := readTarget(e, roles, &c.aclTarget)
	if err != nil {
		return aclview.Failed(e, "reading role", err)
	}
	given, more, instead, err := c.grantUpdate.read(e)
	if err != nil {
		return aclview.Failed(e, "updating role", err)
	}
	grants := aclGrants{ACLGrants: r.ACLGrants}
	if c.noMerge {
		grants = aclGrants{}
	}
	if c.noMerge || e.Flags.Given("name") {
		r.Name = c.name
	}
	if c.noMerge || e.Flags.Given("description") {
		r.Description = c.description
	}
	grants.replace(instead)
	grants.add(given)
	grants.add(more)
	r.ACLGrants = grants.ACLGrants
	r, err = roles.Update(e.Ctx, r.ID, r)
	return c.object(e, "updating role", newRole(r), err)
}
