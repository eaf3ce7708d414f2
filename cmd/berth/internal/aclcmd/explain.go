package aclcmd

import (
	"fmt"
	"strings"

	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
)

var aclExplainSpecs = []cli.Spec{{
	Name: "acl explain", Args: "RESOURCE:LEVEL [NAME]", Synopsis: "Show whether a token has a permission, and which rule decides",
	Literal: permissionAndName,
	Help: "For example `berth acl explain -accessor-id 8aca service:write web`. acl, keyring and operator have no NAME.\n" +
		"The exit status is 0 when the token may, 2 when not, and 1 after an error.",
	New: func() cli.Action { return new(aclExplain) },
}}

// exitRefused is the exit status of acl explain when the token may not do it.
const exitRefused = 2

type aclExplain struct {
	accessor string
}

func (c *aclExplain) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	accessorFlag(f, &c.accessor)
}

// verdict is an apitypes.ACLAnswer with its fields in the order that -format=json prints.
type verdict struct {
	Resource, Access string
	Segment          string `json:",omitempty"`
	Allow            bool
	Policy           string `json:",omitempty"` // whose rule decided; "" for the default
	Rule             string `json:",omitempty"`
}

func (c *aclExplain) Run(e *cli.Env, args []string) int {
	q, err := aclRight(args)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	accessor, err := fullAccessor(e, c.accessor)
	var a apitypes.ACLAnswer
	if err == nil {
		a, err = e.Agent.ACL().Explain(e.Ctx, accessor, q)
	}
	if err != nil {
		return aclview.Failed(e, "asking for the right", err)
	}
	v := verdict{a.Resource, a.Access, a.Segment, a.Allow, a.Policy, a.Rule}
	e.Show(v, v.text())
	if !v.Allow {
		return exitRefused
	}
	return 0
}

// aclRight reads the arguments, such as service:write web.
func aclRight(args []string) (q apitypes.ACLQuestion, err error) {
	if len(args) == 0 || len(args) > 2 {
		return q, fmt.Errorf("give RESOURCE:LEVEL and the NAME, such as service:write web")
	}
	var ok bool
	if q.Resource, q.Access, ok = strings.Cut(args[0], ":"); !ok {
		return q, fmt.Errorf("%q is not written as RESOURCE:LEVEL, such as service:write", args[0])
	}
	nameless := q.Resource == "acl" || q.Resource == "keyring" || q.Resource == "operator"
	switch {
	case nameless && len(args) == 2:
		return q, fmt.Errorf("%s has no names: leave %q out", q.Resource, args[1])
	case !nameless && len(args) == 1:
		return q, fmt.Errorf("%s is about a name: add it, such as `berth acl explain %s web`", args[0], args[0])
	case len(args) == 2:
		q.Segment = args[1]
	}
	return q, nil
}

func (v verdict) text() string {
	word := "refused"
	if v.Allow {
		word = "allowed"
	}
	if v.Rule == "" {
		return word + " by default: no rule of the token names it"
	}
	return fmt.Sprintf("%s by policy %q: %s", word, v.Policy, v.Rule)
}

// permissionAndName is a cli.Spec.Literal.
func permissionAndName(_ *cli.FlagSet, words []string) bool {
	_, err := aclRight(words)
	return err == nil
}
