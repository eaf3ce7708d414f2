package main

import "berth/internal/client"

var aclRoleSpecs = []spec{
	{name: "acl role create", synopsis: "Create a role: a named set of policies for several tokens", make: func() action { return new(roleCreate) }},
	{name: "acl role read", synopsis: "Show a role", make: func() action { return &aclRead{aclTarget: aclTarget{kind: roleKind}} }},
	{
		name: "acl role update", synopsis: "Change a role",
		help: "What is given is added, and the rest stays, unless -no-merge is given. With -id, -name is the new name.",
		make: func() action { return &roleUpdate{aclTarget: aclTarget{kind: roleKind}} },
	},
	{name: "acl role delete", synopsis: "Delete a role, also from tokens", make: func() action { return &aclDelete{aclTarget: aclTarget{kind: roleKind}} }},
	{name: "acl role list", synopsis: "List the roles", make: func() action { return &aclListing{kind: roleKind} }},
}

type roleCreate struct {
	aclOutput
	grantFlags
	vars              pairs
	name, description string
}

func (c *roleCreate) flags(f *flagSet) {
	c.metaFlags(f)
	f.StringVar(&c.name, "name", "", "name of the role")
	f.StringVar(&c.description, "description", "", "description of the role")
	c.define(f, roleKind, "", "")
	varsFlag(f, &c.vars)
}

func (c *roleCreate) run(e *env, _ []string) int {
	if c.name == "" {
		return e.errorf("Error creating role: give its -name")
	}
	grants, err := c.grants(e, c.vars)
	r := &aclRole{Name: c.name, Description: c.description, aclGrants: grants}
	if err == nil {
		r, err = putObject(e, roleKind.one, r)
	}
	return c.object(e, "creating role", r, err)
}

type roleUpdate struct {
	aclOutput
	aclTarget
	grantUpdate
	description string
}

func (c *roleUpdate) flags(f *flagSet) {
	c.metaFlags(f)
	c.aclTarget.flags(f)
	f.StringVar(&c.description, "description", "", "description of the role")
	c.define(f, roleKind, "; keeps the existing ones")
}

func (c *roleUpdate) run(e *env, _ []string) int {
	r := new(aclRole)
	if err := c.aclTarget.read(e, r); err != nil {
		return e.aclFailed("reading role", err)
	}
	given, more, instead, err := c.grantUpdate.read(e)
	if err != nil {
		return e.aclFailed("updating role", err)
	}
	r.aclMeta = aclMeta{}
	if c.noMerge {
		r.aclGrants = aclGrants{}
	}
	if c.noMerge || e.flags.given("name") {
		r.Name = c.name
	}
	if c.noMerge || e.flags.given("description") {
		r.Description = c.description
	}
	r.replace(instead)
	r.add(given)
	r.add(more)
	r, err = putObject(e, roleKind.one+"/"+client.Segment(r.ID), r)
	return c.object(e, "updating role", r, err)
}
