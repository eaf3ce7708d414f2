package main

import (
	"berth/internal/client"
	"berth/internal/text/textfile"
)

var aclPolicySpecs = []spec{
	{
		name: "acl policy create", synopsis: "Create a policy",
		help: "RULES are the rules themselves, @FILE to read them from a file, or - to read them from standard input.",
		make: func() action { return new(policyCreate) },
	},
	{name: "acl policy read", synopsis: "Show a policy and its rules", make: func() action { return &aclRead{aclTarget: aclTarget{kind: policyKind}} }},
	{
		name: "acl policy update", synopsis: "Change a policy",
		help: "What is not given stays, unless -no-merge is given. With -id, -name is the new name.",
		make: func() action { return &policyUpdate{aclTarget: aclTarget{kind: policyKind}} },
	},
	{name: "acl policy delete", synopsis: "Delete a policy, also from roles and tokens", make: func() action { return &aclDelete{aclTarget: aclTarget{kind: policyKind}} }},
	{name: "acl policy list", synopsis: "List the policies", make: func() action { return &aclListing{kind: policyKind} }},
}

// policyFlags are the flags that say what a policy is.
type policyFlags struct {
	description, rules string
	datacenters        words
}

func (p *policyFlags) define(f *flagSet) {
	f.StringVar(&p.description, "description", "", "description of the policy")
	f.StringVar(&p.rules, "rules", "", "the rules, @FILE, or - for standard input")
	f.Var(&p.datacenters, "valid-datacenter", "restrict the policy to this datacenter; may be repeated")
}

// readRules returns what -rules names. A JSON request could not carry UTF-16 or Latin-1.
func (c *policyFlags) readRules(e *env) (string, error) {
	text, err := e.data(c.rules)
	if err == nil {
		text, err = textfile.Code(text)
	}
	return string(text), err
}

type policyCreate struct {
	aclOutput
	policyFlags
	name string
}

func (c *policyCreate) flags(f *flagSet) {
	c.metaFlags(f)
	f.StringVar(&c.name, "name", "", "name of the policy")
	c.define(f)
}

func (c *policyCreate) run(e *env, _ []string) int {
	if c.name == "" {
		return e.errorf("Error creating policy: give its -name")
	}
	rules, err := c.readRules(e)
	if err != nil {
		return e.aclFailed("reading the rules", err)
	}
	p, err := putObject(e, policyKind.one, &aclPolicy{Name: c.name, Description: c.description, Rules: rules, Datacenters: c.datacenters})
	return c.object(e, "creating policy", p, err)
}

type policyUpdate struct {
	aclOutput
	aclTarget
	policyFlags
	noMerge bool
}

func (c *policyUpdate) flags(f *flagSet) {
	c.metaFlags(f)
	c.aclTarget.flags(f)
	c.define(f)
	f.BoolVar(&c.noMerge, "no-merge", false, "replace all fields instead of merging")
}

func (c *policyUpdate) run(e *env, _ []string) int {
	rules, err := c.readRules(e)
	if err != nil {
		return e.aclFailed("reading the rules", err)
	}
	p := new(aclPolicy)
	if err := c.read(e, p); err != nil {
		return e.aclFailed("reading policy", err)
	}
	if c.noMerge || e.flags.given("name") {
		p.Name = c.name
	}
	if c.noMerge || e.flags.given("description") {
		p.Description = c.description
	}
	if c.noMerge || e.flags.given("rules") {
		p.Rules = rules
	}
	if c.noMerge || len(c.datacenters) > 0 {
		p.Datacenters = c.datacenters
	}
	p.aclMeta = aclMeta{}
	p, err = putObject(e, policyKind.one+"/"+client.Segment(p.ID), p)
	return c.object(e, "updating policy", p, err)
}
