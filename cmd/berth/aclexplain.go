package main

import (
	"fmt"
	"strings"

	"berth/internal/client"
)

var aclExplainSpecs = []spec{{
	name: "acl explain", args: "RESOURCE:LEVEL [NAME]", synopsis: "Show whether a token has a permission, and which rule decides",
	literal: permissionAndName,
	help: "For example `berth acl explain -accessor-id 8aca service:write web`. acl, keyring and operator have no NAME.\n" +
		"The exit status is 0 when the token may, 2 when not, and 1 after an error.",
	make: func() action { return new(aclExplain) },
}}

// exitRefused is the exit status of acl explain when the token may not do it.
const exitRefused = 2

type aclExplain struct {
	accessor string
}

func (c *aclExplain) flags(f *flagSet) {
	f.server()
	f.formats()
	accessorFlag(f, &c.accessor)
}

// aclQuestion is a right, and in the answer whether the token has it.
type aclQuestion struct {
	Resource, Access string
	Segment          string `json:",omitempty"`
	Allow            bool
	Policy           string `json:",omitempty"` // whose rule decided; "" for the default
	Rule             string `json:",omitempty"`
}

func (c *aclExplain) run(e *env, args []string) int {
	q, err := aclRight(args)
	if err != nil {
		return e.errorf("Error: %v", err)
	}
	accessor, err := e.accessor(c.accessor)
	var answers []aclQuestion
	if err == nil {
		ask := []map[string]string{{"Resource": q.Resource, "Access": q.Access, "Segment": q.Segment}}
		err = e.agent.Call(e.ctx, "POST", "/v1/internal/acl/authorize", client.Query("accessor", accessor), ask, &answers)
	}
	if err == nil && len(answers) != 1 {
		err = fmt.Errorf("the agent gave %d answers to one question", len(answers))
	}
	if err != nil {
		return e.aclFailed("asking for the right", err)
	}
	e.show(answers[0], answers[0].text())
	if !answers[0].Allow {
		return exitRefused
	}
	return 0
}

// aclRight reads the arguments, such as service:write web.
func aclRight(args []string) (q aclQuestion, err error) {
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

func (q aclQuestion) text() string {
	verdict := "refused"
	if q.Allow {
		verdict = "allowed"
	}
	if q.Rule == "" {
		return verdict + " by default: no rule of the token names it"
	}
	return fmt.Sprintf("%s by policy %q: %s", verdict, q.Policy, q.Rule)
}
