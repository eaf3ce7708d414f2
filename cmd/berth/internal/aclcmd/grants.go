package aclcmd

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/text/textfile"
)

// grantFlags are flags that say what a role or a token gives.
type grantFlags struct {
	policyIDs, policyNames, roleIDs, roleNames, services, nodes cli.Words
	template, templateFile                                      string
}

// define adds the flags of a role, or of a token, which can have roles, too. prefix is "" or append-, effect what they do to present grants.
func (g *grantFlags) define(f *cli.FlagSet, k *aclKind, prefix, effect string) {
	f.Var(&g.policyIDs, prefix+"policy-id", "ID of a policy, or a prefix of it; may be repeated"+effect)
	f.Var(&g.policyNames, prefix+"policy-name", "name of a policy; may be repeated"+effect)
	if k == tokenKind {
		f.Var(&g.roleIDs, prefix+"role-id", "ID of a role, or a prefix of it; may be repeated"+effect)
		f.Var(&g.roleNames, prefix+"role-name", "name of a role; may be repeated"+effect)
	}
	f.Var(&g.services, prefix+"service-identity", "service whose instances may register, NAME or NAME:DATACENTER,...; may be repeated"+effect)
	f.Var(&g.nodes, prefix+"node-identity", "node whose agent may register, NAME:DATACENTER; may be repeated"+effect)
	g.defineTemplates(f, prefix, effect)
}

func (g *grantFlags) defineTemplates(f *cli.FlagSet, prefix, effect string) {
	f.StringVar(&g.template, prefix+"templated-policy", "", "name of a templated policy; -var sets its variable"+effect)
	f.StringVar(&g.templateFile, prefix+"templated-policy-file", "", "file with templated policies and their variables"+effect)
}

// varsFlag adds the flag for the variables of templates.
func varsFlag(f *cli.FlagSet, vars *cli.Pairs) {
	f.Var(vars, "var", "variable of the templated policy, name:VALUE")
}

// grants returns what the flags say. It asks the agent for IDs of which only the beginning is given.
func (g *grantFlags) grants(e *cli.Env, vars cli.Pairs) (out aclGrants, err error) {
	if out.Policies, err = links(e, policyKind, g.policyIDs, g.policyNames); err != nil {
		return out, err
	}
	if out.Roles, err = links(e, roleKind, g.roleIDs, g.roleNames); err != nil {
		return out, err
	}
	for _, text := range g.services {
		name, datacenters, limited := strings.Cut(text, ":")
		s := berth.ACLService{ServiceName: name}
		if limited {
			s.Datacenters = strings.Split(datacenters, ",")
		}
		out.ServiceIdentities = append(out.ServiceIdentities, s)
	}
	for _, text := range g.nodes {
		name, datacenter, ok := strings.Cut(text, ":")
		if !ok || name == "" || datacenter == "" {
			return out, fmt.Errorf("-node-identity %q: write it as NAME:DATACENTER", text)
		}
		out.NodeIdentities = append(out.NodeIdentities, berth.ACLNode{NodeName: name, Datacenter: datacenter})
	}
	out.TemplatedPolicies, err = templated(g.template, g.templateFile, vars)
	return out, err
}

func links(e *cli.Env, k *aclKind, ids, names []string) ([]berth.ACLLink, error) {
	var list []berth.ACLLink
	for _, name := range names {
		list = append(list, berth.ACLLink{Name: name})
	}
	for _, start := range ids {
		id, err := fullID(e, k, start)
		if err != nil {
			return nil, err
		}
		list = append(list, berth.ACLLink{ID: id})
	}
	return list, nil
}

// templated returns the templated policies of a name with variables, and of a file.
func templated(name, file string, vars cli.Pairs) ([]apitypes.ACLTemplatedPolicy, error) {
	var list []apitypes.ACLTemplatedPolicy
	variables, err := templateVariables(vars)
	if err != nil {
		return nil, err
	}
	switch {
	case name != "":
		list = append(list, apitypes.ACLTemplatedPolicy{TemplateName: name, TemplateVariables: variables})
	case variables != nil:
		return nil, fmt.Errorf("-var is for a templated policy that is named on the command line")
	}
	if file == "" {
		return list, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	if text, err = textfile.Code(text); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	more, err := readTemplated(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return append(list, more...), nil
}

func templateVariables(vars cli.Pairs) (*apitypes.ACLTemplateVariables, error) {
	if len(vars) == 0 {
		return nil, nil
	}
	v := new(apitypes.ACLTemplateVariables)
	for key, value := range vars {
		if !strings.EqualFold(key, "name") {
			return nil, fmt.Errorf("-var %s: templates have one variable, name", key)
		}
		v.Name = value
	}
	return v, nil
}

var (
	hclComment  = regexp.MustCompile(`(?m)^\s*(#|//).*$`)
	hclTemplate = regexp.MustCompile(`TemplatedPolicy\s+"([^"]+)"\s*\{\s*(?:[Nn]ame\s*=\s*"([^"]*)"\s*)?\}`)
)

// readTemplated reads the files of Consul's commands: blocks `TemplatedPolicy "builtin/service" { Name = "api" }`, or the same as JSON.
func readTemplated(text string) ([]apitypes.ACLTemplatedPolicy, error) {
	var list []apitypes.ACLTemplatedPolicy
	add := func(template, name string) {
		t := apitypes.ACLTemplatedPolicy{TemplateName: template}
		if name != "" {
			t.TemplateVariables = &apitypes.ACLTemplateVariables{Name: name}
		}
		list = append(list, t)
	}
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		var file struct{ TemplatedPolicy map[string]oneOrMore }
		if err := json.Unmarshal([]byte(text), &file); err != nil {
			return nil, err
		}
		for template, all := range file.TemplatedPolicy {
			for _, v := range all {
				add(template, v.Name)
			}
		}
		slices.SortStableFunc(list, func(a, b apitypes.ACLTemplatedPolicy) int { return strings.Compare(a.TemplateName, b.TemplateName) })
		return list, nil
	}
	text = hclComment.ReplaceAllString(text, "")
	for _, m := range hclTemplate.FindAllStringSubmatch(text, -1) {
		add(m[1], m[2])
	}
	if rest := strings.TrimSpace(hclTemplate.ReplaceAllString(text, "")); rest != "" || len(list) == 0 {
		return nil, fmt.Errorf("cannot read %q: write TemplatedPolicy \"builtin/service\" { Name = \"api\" }", rest)
	}
	return list, nil
}

// oneOrMore reads an object, or a list of them.
type oneOrMore []apitypes.ACLTemplateVariables

func (o *oneOrMore) UnmarshalJSON(text []byte) error {
	if text[0] == '[' {
		return json.Unmarshal(text, (*[]apitypes.ACLTemplateVariables)(o))
	}
	*o = make(oneOrMore, 1)
	return json.Unmarshal(text, &(*o)[0])
}

// replace takes those lists of by that are not empty instead of the present ones.
func (g *aclGrants) replace(by aclGrants) {
	replaceList(&g.Policies, by.Policies)
	replaceList(&g.Roles, by.Roles)
	replaceList(&g.ServiceIdentities, by.ServiceIdentities)
	replaceList(&g.NodeIdentities, by.NodeIdentities)
	replaceList(&g.TemplatedPolicies, by.TemplatedPolicies)
}

func replaceList[T any](list *[]T, by []T) {
	if len(by) > 0 {
		*list = by
	}
}

// add adds grants. One for the same name replaces the present one.
func (g *aclGrants) add(more aclGrants) {
	addToList(&g.Policies, more.Policies, sameLink)
	addToList(&g.Roles, more.Roles, sameLink)
	addToList(&g.ServiceIdentities, more.ServiceIdentities, func(a, b berth.ACLService) bool { return a.ServiceName == b.ServiceName })
	addToList(&g.NodeIdentities, more.NodeIdentities, func(a, b berth.ACLNode) bool { return a == b })
	addToList(&g.TemplatedPolicies, more.TemplatedPolicies, func(a, b apitypes.ACLTemplatedPolicy) bool {
		return a.TemplateName == b.TemplateName && variable(a) == variable(b)
	})
}

func variable(t apitypes.ACLTemplatedPolicy) string {
	if t.TemplateVariables == nil {
		return ""
	}
	return t.TemplateVariables.Name
}

func sameLink(a, b berth.ACLLink) bool {
	return a.ID != "" && a.ID == b.ID || a.Name != "" && a.Name == b.Name
}

func addToList[T any](list *[]T, more []T, same func(a, b T) bool) {
	for _, x := range more {
		if i := slices.IndexFunc(*list, func(y T) bool { return same(x, y) }); i >= 0 {
			(*list)[i] = x
		} else {
			*list = append(*list, x)
		}
	}
}

// grantUpdate has the flags with which an update changes grants.
type grantUpdate struct {
	given, more, instead grantFlags // -policy-name, -append-policy-name, -replace-templated-policy
	vars                 cli.Pairs
	noMerge              bool
}

func (u *grantUpdate) define(f *cli.FlagSet, k *aclKind, effect string) {
	u.given.define(f, k, "", effect)
	u.more.define(f, k, "append-", "; keeps the existing ones")
	u.instead.defineTemplates(f, "replace-", "; replaces the existing ones")
	varsFlag(f, &u.vars)
	f.BoolVar(&u.noMerge, "no-merge", false, "replace all fields instead of merging")
}

// read returns what the three sets of flags say. -var belongs to the template that the command line names.
func (u *grantUpdate) read(e *cli.Env) (given, more, instead aclGrants, err error) {
	for _, x := range []struct {
		flags *grantFlags
		out   *aclGrants
	}{{&u.given, &given}, {&u.more, &more}, {&u.instead, &instead}} {
		vars := u.vars
		if x.flags.template == "" && u.given.template+u.more.template+u.instead.template != "" {
			vars = nil // they are for another of the three flags
		}
		if *x.out, err = x.flags.grants(e, vars); err != nil {
			return given, more, instead, err
		}
	}
	return given, more, instead, nil
}
