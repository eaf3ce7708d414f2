package aclcmd

import (
	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/text/textfile"
)

var aclPolicySpecs = []cli.Spec{
	{
		Name: "acl policy create", Synopsis: "Create a policy",
		Help: "RULES are the rules themselves, @FILE to read them from a file, or - to read them from standard input.",
		New:  func() cli.Action { return new(policyCreate) },
	},
	{Name: "acl policy read", Synopsis: "Show a policy and its rules", New: func() cli.Action { return &aclRead{aclTarget: aclTarget{kind: policyKind}} }},
	{
		Name: "acl policy update", Synopsis: "Change a policy",
		Help: "What is not given stays, unless -no-merge is given. With -id, -name is the new name.",
		New:  func() cli.Action { return &policyUpdate{aclTarget: aclTarget{kind: policyKind}} },
	},
	{Name: "acl policy delete", Synopsis: "Delete a policy, also from roles and tokens", New: func() cli.Action { return &aclDelete{aclTarget: aclTarget{kind: policyKind}} }},
	{Name: "acl policy list", Synopsis: "List the policies", New: func() cli.Action { return &aclListing{kind: policyKind} }},
}

// policyFlags are the flags that say what a policy is.
type policyFlags struct {
	description, rules string
	datacenters        cli.Words
}

func (p *policyFlags) define(f *cli.FlagSet) {
	f.StringVar(&p.description, "description", "", "description of the policy")
	f.StringVar(&p.rules, "rules", "", "the rules, @FILE, or - for standard input")
	f.Var(&p.datacenters, "valid-datacenter", "restrict the policy to this datacenter; may be repeated")
}

// readRules returns what -rules names. A JSON request could not carry UTF-16 or Latin-1.
func (c *policyFlags) readRules(e *cli.Env) (string, error) {
	text, err := e.ReadArgument(c.rules)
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

func (c *policyCreate) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
	f.StringVar(&c.name, "name", "", "name of the policy")
	c.define(f)
}

func (c *policyCreate) Run(e *cli.Env, _ []string) int {
	if c.name == "" {
		return e.Errorf("Error creating policy: give its -name")
	}
	rules, err := c.readRules(e)
	if err != nil {
		return aclview.Failed(e, "reading the rules", err)
	}
	p, err := e.Agent.ACL().Policies().Create(e.Ctx, apitypes.ACLPolicy{
		Name: c.name, Description: c.description, Rules: rules, Datacenters: c.datacenters,
	})
	return c.object(e, "creating policy", newPolicy(p), err)
}

type policyUpdate struct {
	aclOutput
	aclTarget
	policyFlags
	noMerge bool
}

func (c *policyUpdate) Flags(f *cli.FlagSet) {
	c.metaFlags(f)
	c.aclTarget.flags(f)
	c.define(f)
	f.BoolVar(&c.noMerge, "no-merge", false, "replace all fields instead of merging")
}

func (c *policyUpdate) Run(e *cli.Env, _ []string) int {
	rules, err := c.readRules(e)
	if err != nil {
		return aclview.Failed(e, "reading the rules", err)
	}
	policies := e.Agent.ACL().Policies()
	p, err := readTarget(e, policies, &c.aclTarget)
	if err != nil {
		return aclview.Failed(e, "reading policy", err)
	}
	if c.noMerge || e.Flags.Given("name") {
		p.Name = c.name
	}
	if c.noMerge || e.Flags.Given("description") {
		p.Description = c.description
	}
	if c.noMerge || e.Flags.Given("rules") {
		p.Rules = rules
	}
	if c.noMerge || len(c.datacenters) > 0 {
		p.Datacenters = c.datacenters
	}
	p, err = policies.Update(e.Ctx, p.ID, p)
	return c.object(e, "updating policy", newPolicy(p), err)
}
