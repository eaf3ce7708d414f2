package access

import (
	"fmt"
	"slices"
	"strings"
	"weak"

	"berth"
	"berth/internal/acl"
	"berth/internal/acl/policytext"
	"berth/store/state"
)

// part is a policy or a template that a token has. Parts with the same key have the same rules.
type part struct {
	key, name string
	rules     func() (string, error)
}

// rulesOf returns the rules of all that a token has and that is valid in this datacenter.
func (r *Resolver) rulesOf(now *state.Reader, t *berth.ACLToken, mode string) (*acl.Rules, error) {
	parts := r.parts(now, nil, &t.Grants)
	for _, l := range t.Roles {
		if role := now.ACLRole(l.ID); role != nil {
			parts = r.parts(now, parts, &role.Grants)
		}
	}
	if r.Implied != nil {
		if rules := r.Implied(t); rules != "" {
			parts = append(parts, part{rules, "builtin/root-cli", func() (string, error) { return rules, nil }})
		}
	}
	if mode == berth.ACLAllow {
		return r.compile(acl.Write, parts)
	}
	return r.compile(acl.Deny, parts)
}

func (r *Resolver) valid(datacenters []string) bool {
	return len(datacenters) == 0 || slices.Contains(datacenters, r.Datacenter)
}

// parts appends what grants give.
func (r *Resolver) parts(now *state.Reader, parts []part, g *berth.ACLGrants) []part {
	for _, l := range g.Policies {
		if p := now.ACLPolicy(l.ID); p != nil && r.valid(p.Datacenters) {
			parts = append(parts, part{fmt.Sprintf("%s %d", p.ID, p.ModifyIndex), p.Name, func() (string, error) { return p.Rules, nil }})
		}
	}
	templates := slices.Clone(g.Templates)
	for _, s := range g.Services {
		templates = append(templates, berth.ACLTemplate{TemplateName: "builtin/service", Name: s.ServiceName, Datacenters: s.Datacenters})
	}
	for _, n := range g.Nodes {
		templates = append(templates, berth.ACLTemplate{TemplateName: "builtin/node", Name: n.NodeName, Datacenters: []string{n.Datacenter}})
	}
	for _, t := range templates {
		if r.valid(t.Datacenters) {
			name := strings.TrimSpace(t.TemplateName + " " + t.Name)
			parts = append(parts, part{name, name, func() (string, error) { return acl.Expand(t) }})
		}
	}
	return parts
}

// maxCompiled is how many sets of rules are kept. More are compiled again now and then.
const maxCompiled = 1000

// compile returns the merged rules of some parts. Tokens with the same parts share them.
func (r *Resolver) compile(byDefault acl.Level, parts []part) (*acl.Rules, error) {
	slices.SortFunc(parts, func(a, b part) int { return strings.Compare(a.key, b.key) })
	parts = slices.CompactFunc(parts, func(a, b part) bool { return a.key == b.key })
	var key strings.Builder
	key.WriteByte(byte(byDefault))
	for _, p := range parts {
		key.WriteString(p.key + "\x00")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if rules := r.compiled[key.String()].Value(); rules != nil {
		return rules, nil
	}
	policies := make([]*acl.Policy, 0, len(parts))
	for _, p := range parts {
		text, err := p.rules()
		if err != nil {
			return nil, err
		}
		policy, err := policytext.ParseStored(p.name, text)
		if err != nil { // a rule that is left out could be one that denies
			return nil, fmt.Errorf("this agent cannot read policy %q: %w", p.name, err)
		}
		policies = append(policies, policy)
	}
	if len(r.compiled) >= maxCompiled {
		clear(r.compiled)
	}
	rules := acl.Compile(policies, byDefault)
	r.compiled[key.String()] = weak.Make(rules)
	return rules, nil
}
