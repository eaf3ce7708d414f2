package aclcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/client"
)

// aclSeenSpecs are the commands for the way from dry run to deny.
var aclSeenSpecs = []cli.Spec{
	{
		Name: "acl report", Synopsis: "Show which requests default deny would refuse",
		Help: "Agents record such requests while acl.dry_run is on. The NAME * is a list from which something would be missing.",
		New:  func() cli.Action { return new(aclReport) },
	},
	{
		Name: "acl propose", Synopsis: "Propose rules for a token from its requests in the dry run",
		Help: "Read the rules before you apply them: they allow everything that the token tried. With -apply, they are added to those\n" +
			"that the policy has.",
		New: func() cli.Action { return new(aclPropose) },
	},
}

type aclReport struct {
	aclOutput
	accessor string
	since    time.Duration
	forget   bool
}

func (c *aclReport) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	accessorFlag(f, &c.accessor)
	f.DurationVar(&c.since, "since", 0, "only requests within this duration, such as 24h; 0 shows all")
	f.BoolVar(&c.forget, "forget", false, "delete the recorded requests instead")
}

func (c *aclReport) Run(e *cli.Env, _ []string) int {
	accessor, err := fullAccessor(e, c.accessor)
	if err == nil && c.forget {
		if err = e.Agent.ACL().ForgetSeen(e.Ctx, accessor); err == nil {
			return c.done(e, "Notes deleted")
		}
	}
	var uses []berth.ACLUse
	if err == nil {
		uses, err = e.Agent.ACL().Seen(e.Ctx, accessor)
	}
	if err != nil {
		return aclview.Failed(e, "reading the report", err)
	}
	if c.since > 0 {
		begin := time.Now().Add(-c.since).Unix()
		uses = slices.DeleteFunc(uses, func(u berth.ACLUse) bool { return u.Last < begin })
	}
	if e.WantsJSON() {
		return e.Show(uses, "")
	}
	if len(uses) == 0 {
		return e.Nothing(c.nothingNoted(e))
	}
	e.Table(useRows(uses, aclview.TokenDescriptions(e)))
	return 0
}

// nothingNoted says what an empty report means.
func (c *aclReport) nothingNoted(e *cli.Env) string {
	if s, err := e.Agent.ACL().Status(e.Ctx); err == nil && s.Mode != berth.ACLDryRun {
		return fmt.Sprintf("Nothing noted. Agents note requests only while acl.dry_run is on; the mode is %s.", s.Mode)
	}
	if c.since > 0 {
		since := strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(c.since.String())
		return fmt.Sprintf("Mode deny would have refused no request in the last %s.", since)
	}
	return "Mode deny would have refused no request."
}

func useRows(uses []berth.ACLUse, descriptions map[string]string) [][]string {
	slices.SortFunc(uses, func(a, b berth.ACLUse) int {
		return cmp.Or(strings.Compare(a.Accessor, b.Accessor), strings.Compare(a.Endpoint, b.Endpoint),
			strings.Compare(a.Resource+":"+a.Level, b.Resource+":"+b.Level), strings.Compare(a.Name, b.Name))
	})
	rows := [][]string{{"Token", "Description", "Endpoint", "Right", "Name", "Count", "First", "Last"}}
	for _, u := range uses {
		rows = append(rows, []string{
			aclview.ShortAccessor(u.Accessor), cmp.Or(descriptions[u.Accessor], "-"), u.Endpoint, u.Resource + ":" + u.Level, cmp.Or(u.Name, "-"),
			fmt.Sprint(u.Count), secondText(u.First), secondText(u.Last),
		})
	}
	return rows
}

func secondText(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.DateTime) }

type aclPropose struct {
	accessor, name string
	apply          bool
}

func (c *aclPropose) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	accessorFlag(f, &c.accessor)
	f.StringVar(&c.name, "name", "", "with -apply: name of the policy; the default is seen- and a prefix of the token's ID")
	f.BoolVar(&c.apply, "apply", false, "write the rules into a policy, and give it to the token")
}

func (c *aclPropose) Run(e *cli.Env, _ []string) int {
	if c.accessor == "" {
		return e.Errorf("Error: give the token's -accessor-id, or anonymous; `berth acl report` shows them")
	}
	if c.apply && strings.HasPrefix(c.accessor, unknownToken) {
		return e.Errorf("Error: no token has this secret, so no policy can be given to it; create one by `berth acl token create`")
	}
	accessor, err := fullAccessor(e, c.accessor)
	name := cmp.Or(c.name, "seen-"+aclview.ShortAccessor(accessor))
	policy := ""
	if c.apply {
		policy = name
	}
	var proposal apitypes.ACLProposal
	if err == nil {
		proposal, err = e.Agent.ACL().Propose(e.Ctx, accessor, policy)
	}
	if err != nil {
		return aclview.Failed(e, "asking for rules", err)
	}
	e.Result(proposal)
	if strings.TrimSpace(proposal.Rules) == "" {
		e.Nothing("Nothing noted about this token, so there are no rules to propose.")
		if c.apply {
			return 1
		}
		return 0
	}
	e.Show(proposal, proposal.Rules)
	if !c.apply {
		return 0
	}
	if err := applyRules(e, accessor, name, proposal.Rules); err != nil {
		return aclview.Failed(e, "applying the rules", err)
	}
	return e.Nothing(fmt.Sprintf("Policy %q has these rules now, and the token has the policy.", name))
}

// applyRules puts rules into a policy, which it creates if need be, and gives that to a token.
func applyRules(e *cli.Env, accessor, name, rules string) error {
	// The token comes first: without it, the policy would be of no use.
	tokens, policies := e.Agent.ACL().Tokens(), e.Agent.ACL().Policies()
	t, err := readTarget(e, tokens, &aclTarget{kind: tokenKind, id: accessor})
	if err != nil {
		return err
	}
	p, err := policies.ReadByName(e.Ctx, name)
	switch {
	case err == nil:
		p.Rules = rules
		p, err = policies.Update(e.Ctx, p.ID, p)
	case client.HasStatus(err, 404):
		p, err = policies.Create(e.Ctx, apitypes.ACLPolicy{Name: name, Description: "proposed from requests in dry run", Rules: rules})
	}
	if err != nil {
		return err
	}
	link := berth.ACLLink{ID: p.ID, Name: p.Name}
	if slices.ContainsFunc(t.Policies, func(l berth.ACLLink) bool { return sameLink(l, link) }) {
		return nil
	}
	t.Policies = append(t.Policies, link)
	_, err = tokens.Update(e.Ctx, accessor, t)
	return err
}
