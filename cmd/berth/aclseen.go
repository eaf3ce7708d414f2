package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/client"
)

// aclSeenSpecs are the commands for the way from dry run to deny.
var aclSeenSpecs = []spec{
	{
		name: "acl report", synopsis: "Show which requests default deny would refuse",
		help: "Agents record such requests while acl.dry_run is on. The NAME * is a list from which something would be missing.",
		make: func() action { return new(aclReport) },
	},
	{
		name: "acl propose", synopsis: "Propose rules for a token from its requests in the dry run",
		help: "Read the rules before you apply them: they allow everything that the token tried. With -apply, they are added to those\n" +
			"that the policy has.",
		make: func() action { return new(aclPropose) },
	},
}

type aclReport struct {
	aclOutput
	accessor string
	since    time.Duration
	forget   bool
}

func (c *aclReport) flags(f *flagSet) {
	f.server()
	f.formats()
	accessorFlag(f, &c.accessor)
	f.DurationVar(&c.since, "since", 0, "only requests within this duration, such as 24h; 0 shows all")
	f.BoolVar(&c.forget, "forget", false, "delete the recorded requests instead")
}

func (c *aclReport) run(e *env, _ []string) int {
	accessor, err := e.accessor(c.accessor)
	q := client.Query("accessor", accessor)
	if err == nil && c.forget {
		if err = e.agent.Call(e.ctx, "DELETE", "/v1/acl/seen", q, nil, nil); err == nil {
			return c.done(e, "Notes deleted")
		}
	}
	var uses []berth.ACLUse
	if err == nil {
		err = e.agent.Get(e.ctx, "/v1/acl/seen", q, &uses)
	}
	if err != nil {
		return e.aclFailed("reading the report", err)
	}
	if c.since > 0 {
		begin := time.Now().Add(-c.since).Unix()
		uses = slices.DeleteFunc(uses, func(u berth.ACLUse) bool { return u.Last < begin })
	}
	if e.wantsJSON() {
		return e.show(uses, "")
	}
	if len(uses) == 0 {
		return e.nothing(c.nothingNoted(e))
	}
	e.table(useRows(uses, e.descriptions()))
	return 0
}

// nothingNoted says what an empty report means.
func (c *aclReport) nothingNoted(e *env) string {
	var s berth.ACLStatus
	if err := e.agent.Get(e.ctx, "/v1/acl/status", nil, &s); err == nil && s.Mode != berth.ACLDryRun {
		return fmt.Sprintf("Nothing noted. Agents note requests only while acl.dry_run is on; the mode is %s.", s.Mode)
	}
	if c.since > 0 {
		since := strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(c.since.String())
		return fmt.Sprintf("Mode deny would have refused no request in the last %s.", since)
	}
	return "Mode deny would have refused no request."
}

// descriptions returns what tokens are for, by AccessorID. It is empty when the request may not read tokens.
func (e *env) descriptions() map[string]string {
	var tokens []aclToken
	_ = e.agent.Get(e.ctx, tokenKind.all, nil, &tokens) // the report is useful without them
	byID := map[string]string{}
	for _, t := range tokens {
		byID[t.AccessorID] = t.Description
	}
	return byID
}

func useRows(uses []berth.ACLUse, descriptions map[string]string) [][]string {
	slices.SortFunc(uses, func(a, b berth.ACLUse) int {
		return cmp.Or(strings.Compare(a.Accessor, b.Accessor), strings.Compare(a.Endpoint, b.Endpoint),
			strings.Compare(a.Resource+":"+a.Level, b.Resource+":"+b.Level), strings.Compare(a.Name, b.Name))
	})
	rows := [][]string{{"Token", "Description", "Endpoint", "Right", "Name", "Count", "First", "Last"}}
	for _, u := range uses {
		rows = append(rows, []string{
			shortAccessor(u.Accessor), cmp.Or(descriptions[u.Accessor], "-"), u.Endpoint, u.Resource + ":" + u.Level, cmp.Or(u.Name, "-"),
			fmt.Sprint(u.Count), secondText(u.First), secondText(u.Last),
		})
	}
	return rows
}

func secondText(unix int64) string { return time.Unix(unix, 0).UTC().Format(time.DateTime) }

// shortAccessor returns what -accessor-id accepts, in few characters.
func shortAccessor(accessor string) string {
	switch {
	case accessor == berth.ACLAnonymousID:
		return "anonymous"
	case len(accessor) == len(berth.ACLAnonymousID):
		return accessor[:8]
	}
	return accessor
}

type aclPropose struct {
	accessor, name string
	apply          bool
}

func (c *aclPropose) flags(f *flagSet) {
	f.server()
	f.formats()
	accessorFlag(f, &c.accessor)
	f.StringVar(&c.name, "name", "", "with -apply: name of the policy; the default is seen- and a prefix of the token's ID")
	f.BoolVar(&c.apply, "apply", false, "write the rules into a policy, and give it to the token")
}

func (c *aclPropose) run(e *env, _ []string) int {
	if c.accessor == "" {
		return e.errorf("Error: give the token's -accessor-id, or anonymous; `berth acl report` shows them")
	}
	if c.apply && strings.HasPrefix(c.accessor, unknownToken) {
		return e.errorf("Error: no token has this secret, so no policy can be given to it; create one by `berth acl token create`")
	}
	accessor, err := e.accessor(c.accessor)
	name := cmp.Or(c.name, "seen-"+shortAccessor(accessor))
	q := client.Query("accessor", accessor)
	if c.apply {
		q.Set("policy", name)
	}
	var proposal struct{ Rules string }
	if err == nil {
		err = e.agent.Get(e.ctx, "/v1/acl/propose", q, &proposal)
	}
	if err != nil {
		return e.aclFailed("asking for rules", err)
	}
	e.result(proposal)
	if strings.TrimSpace(proposal.Rules) == "" {
		e.nothing("Nothing noted about this token, so there are no rules to propose.")
		if c.apply {
			return 1
		}
		return 0
	}
	e.show(proposal, proposal.Rules)
	if !c.apply {
		return 0
	}
	if err := e.applyRules(accessor, name, proposal.Rules); err != nil {
		return e.aclFailed("applying the rules", err)
	}
	return e.nothing(fmt.Sprintf("Policy %q has these rules now, and the token has the policy.", name))
}

// applyRules puts rules into a policy, which it creates if need be, and gives that to a token.
func (e *env) applyRules(accessor, name, rules string) error {
	// The token comes first: without it, the policy would be of no use.
	t := new(aclToken)
	if err := (&aclTarget{kind: tokenKind, id: accessor}).read(e, t); err != nil {
		return err
	}
	p, path := new(aclPolicy), policyKind.one
	err := (&aclTarget{kind: policyKind, name: name}).read(e, p)
	switch {
	case err == nil:
		path += "/" + client.Segment(p.ID)
	case client.HasStatus(err, 404):
		p = &aclPolicy{Name: name, Description: "proposed from requests in dry run"}
	default:
		return err
	}
	p.Rules, p.aclMeta = rules, aclMeta{}
	if p, err = putObject(e, path, p); err != nil {
		return err
	}
	link := berth.ACLLink{ID: p.ID, Name: p.Name}
	if slices.ContainsFunc(t.Policies, func(l berth.ACLLink) bool { return sameLink(l, link) }) {
		return nil
	}
	t.Policies, t.aclMeta = append(t.Policies, link), aclMeta{}
	_, err = putObject(e, tokenKind.one+"/"+client.Segment(accessor), t)
	return err
}
