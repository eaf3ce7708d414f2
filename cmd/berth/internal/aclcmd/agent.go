package aclcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
	"berth/internal/apitypes"
	"berth/internal/client"
)

// aclAgentSpecs are the commands about access control as a whole, and the agent's own tokens.
var aclAgentSpecs = []cli.Spec{
	{
		Name: "acl adopt", Synopsis: "Adopt the policies, roles and tokens of the primary datacenter",
		Help: "A datacenter that has objects of its own does not copy those of the primary one, so that nothing is lost. This\n" +
			"command says why nothing is copied. With -replace, it deletes the objects that the primary one does not know.",
		New: func() cli.Action { return new(aclAdopt) },
	},
	{
		Name: "acl bootstrap", Args: "[FILE]", Synopsis: "Create the first management token",
		Help: "This works once. FILE has the SecretID for the token, a UUID; - reads it from standard input. Without FILE the\n" +
			"servers generate one. If the token is lost, run `berth acl reset` on a server.",
		New: func() cli.Action { return new(aclBootstrap) },
	},
	{
		Name: "acl set-agent-token", Args: "KIND TOKEN", Synopsis: "Set a token that the agent itself uses",
		Literal: cli.NameAndValue,
		Help: "KIND is one of " + strings.Join(slices.Sorted(maps.Keys(agentTokens)), ", ") + ".\n" +
			"TOKEN is the SecretID, @FILE to read it from a file, - for standard input, or \"\" to have none.",
		New: func() cli.Action { return new(setAgentToken) },
	},
	{Name: "acl status", Synopsis: "Show whether ACLs are enabled, and the default policy", New: func() cli.Action { return new(aclStatus) }},
}

type aclBootstrap struct{ aclOutput }

func (c *aclBootstrap) Flags(f *cli.FlagSet) {
	f.Server()
	c.tokenFlags(f)
}

func (c *aclBootstrap) Run(e *cli.Env, args []string) int {
	var request *apitypes.ACLBootstrapRequest
	if len(args) > 1 {
		return e.Errorf("Error bootstrapping: give one FILE, not %d", len(args))
	}
	if len(args) == 1 {
		source := args[0]
		if source != "-" {
			source = "@" + strings.TrimPrefix(source, "@")
		}
		secret, err := e.ReadToken(source)
		if err != nil {
			return aclview.Failed(e, "reading the secret", err)
		}
		request = &apitypes.ACLBootstrapRequest{BootstrapSecret: secret}
	}
	t, err := e.Agent.ACL().Bootstrap(e.Ctx, request)
	return c.object(e, "bootstrapping", newToken(t.ACLToken), err)
}

// agentTokens are the kinds of tokens, as the commands and the API call them.
var agentTokens = map[string]string{
	"agent":                    "agent",
	"config_file_registration": "config_file_service_registration",
	"default":                  "default",
	"dns":                      "dns",
	"recovery":                 "agent_recovery",
	"replication":              "replication",
}

type setAgentToken struct{ aclOutput }

func (c *setAgentToken) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
}

func (c *setAgentToken) Run(e *cli.Env, args []string) int {
	if len(args) != 2 {
		return e.Errorf("Error: give KIND and TOKEN, such as `berth acl set-agent-token default @token.txt`")
	}
	kind := agentTokens[args[0]]
	if slices.Contains(slices.Collect(maps.Values(agentTokens)), args[0]) {
		kind = args[0] // the names of the API and the configuration work, too
	}
	if kind == "" {
		return e.Errorf("Unknown token type %q: use one of %s", args[0], strings.Join(slices.Sorted(maps.Keys(agentTokens)), ", "))
	}
	secret, err := e.ReadToken(args[1])
	if err == nil {
		err = e.Agent.Agent().SetToken(e.Ctx, kind, secret)
	}
	if err != nil {
		return aclview.Failed(e, fmt.Sprintf("setting ACL token %q", args[0]), err)
	}
	return c.done(e, "ACL token %q set successfully", args[0])
}

type aclStatus struct{}

func (c *aclStatus) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
}

func (c *aclStatus) Run(e *cli.Env, _ []string) int {
	copied, _ := e.Agent.ACL().Replication(e.Ctx) // the status matters more
	s, err := e.Agent.ACL().Status(e.Ctx)
	if err != nil {
		return aclview.Failed(e, "reading the status", err)
	}
	if copied.Enabled && !copied.Running && !e.WantsJSON() {
		s.Primary += "; nothing is copied from there now, `berth acl adopt` says why"
	}
	return e.Show(s, cli.FitText(aclview.Status(s), e.Width()))
}

type aclAdopt struct {
	aclOutput
	replace bool
}

func (c *aclAdopt) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.BoolVar(&c.replace, "replace", false, "delete the objects that the primary datacenter lacks")
}

// aclReplication is what `acl adopt` prints as JSON.
type aclReplication struct {
	Enabled, Running bool
	SourceDatacenter string
	LastErrorMessage string
}

func (c *aclAdopt) Run(e *cli.Env, _ []string) int {
	if c.replace {
		if err := e.Agent.ACL().Adopt(e.Ctx); err != nil {
			return aclview.Failed(e, "adopting", err)
		}
		return c.done(e, "This datacenter takes the policies, roles and tokens of the primary one as soon as that can be reached. `berth acl adopt` shows whether it has them.")
	}
	state, err := e.Agent.ACL().Replication(e.Ctx)
	if err != nil {
		return aclview.Failed(e, "reading the state of the copying", err)
	}
	r := aclReplication{state.Enabled, state.Running, state.SourceDatacenter, state.LastErrorMessage}
	switch {
	case !r.Enabled:
		return e.Show(r, "This datacenter copies nothing: it is the primary one, or access control is off.")
	case r.Running: // LastErrorMessage may be an old one
		return e.Show(r, fmt.Sprintf("Nothing to do: this datacenter copies the policies, roles and tokens of %s.", r.SourceDatacenter))
	}
	text := fmt.Sprintf("The last try to copy from %s failed: %s", r.SourceDatacenter, r.LastErrorMessage)
	if client.AwaitsAdoption(state) { // it does not help against other errors
		text += fmt.Sprintf("\n\n`berth acl adopt -replace` replaces the shared policies, roles and tokens of this datacenter by those of %s.\n"+
			"What only this datacenter has is lost, and clients with such a token are refused. Local tokens stay, without lost policies.", r.SourceDatacenter)
	}
	return e.Show(r, cli.FitText(text, e.Width()))
}
