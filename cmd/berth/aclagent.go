package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/text/textfile"
)

// aclAgentSpecs are the commands about access control as a whole, and the agent's own tokens.
var aclAgentSpecs = []spec{
	{
		name: "acl adopt", synopsis: "Adopt the policies, roles and tokens of the primary datacenter",
		help: "A datacenter that has objects of its own does not copy those of the primary one, so that nothing is lost. This\n" +
			"command says why nothing is copied. With -replace, it deletes the objects that the primary one does not know.",
		make: func() action { return new(aclAdopt) },
	},
	{
		name: "acl bootstrap", args: "[FILE]", synopsis: "Create the first management token",
		help: "This works once. FILE has the SecretID for the token, a UUID; - reads it from standard input. Without FILE the\n" +
			"servers generate one. If the token is lost, run `berth acl reset` on a server.",
		make: func() action { return new(aclBootstrap) },
	},
	{
		name: "acl set-agent-token", args: "KIND TOKEN", synopsis: "Set a token that the agent itself uses",
		literal: nameAndValue,
		help: "KIND is one of " + strings.Join(slices.Sorted(maps.Keys(agentTokens)), ", ") + ".\n" +
			"TOKEN is the SecretID, @FILE to read it from a file, - for standard input, or \"\" to have none.",
		make: func() action { return new(setAgentToken) },
	},
	{name: "acl status", synopsis: "Show whether ACLs are enabled, and the default policy", make: func() action { return new(aclStatus) }},
}

type aclBootstrap struct{ aclOutput }

func (c *aclBootstrap) flags(f *flagSet) {
	f.server()
	c.tokenFlags(f)
}

func (c *aclBootstrap) run(e *env, args []string) int {
	var body any
	if len(args) > 1 {
		return e.errorf("Error bootstrapping: give one FILE, not %d", len(args))
	}
	if len(args) == 1 {
		source := args[0]
		if source != "-" {
			source = "@" + strings.TrimPrefix(source, "@")
		}
		secret, err := e.data(source)
		if err != nil {
			return e.aclFailed("reading the secret", err)
		}
		body = map[string]string{"BootstrapSecret": textfile.Token(secret)}
	}
	t := new(aclToken)
	err := e.agent.Put(e.ctx, "/v1/acl/bootstrap", nil, body, t)
	return c.object(e, "bootstrapping", t, err)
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

func (c *setAgentToken) flags(f *flagSet) {
	f.http()
	f.formats()
}

func (c *setAgentToken) run(e *env, args []string) int {
	if len(args) != 2 {
		return e.errorf("Error: give KIND and TOKEN, such as `berth acl set-agent-token default @token.txt`")
	}
	kind := agentTokens[args[0]]
	if slices.Contains(slices.Collect(maps.Values(agentTokens)), args[0]) {
		kind = args[0] // the names of the API and the configuration work, too
	}
	if kind == "" {
		return e.errorf("Unknown token type %q: use one of %s", args[0], strings.Join(slices.Sorted(maps.Keys(agentTokens)), ", "))
	}
	secret, err := e.data(args[1])
	if err == nil {
		err = e.agent.Put(e.ctx, "/v1/agent/token/"+kind, nil, map[string]string{"Token": textfile.Token(secret)}, nil)
	}
	if err != nil {
		return e.aclFailed(fmt.Sprintf("setting ACL token %q", args[0]), err)
	}
	return c.done(e, "ACL token %q set successfully", args[0])
}

type aclStatus struct{}

func (c *aclStatus) flags(f *flagSet) {
	f.server()
	f.formats()
}

func (c *aclStatus) run(e *env, _ []string) int {
	var copied aclReplication
	_ = e.agent.Get(e.ctx, "/v1/acl/replication", nil, &copied) // the status matters more
	var s berth.ACLStatus
	if err := e.agent.Get(e.ctx, "/v1/acl/status", nil, &s); err != nil {
		return e.aclFailed("reading the status", err)
	}
	if copied.Enabled && !copied.Running && !e.wantsJSON() {
		s.Primary += "; nothing is copied from there now, `berth acl adopt` says why"
	}
	return e.show(s, fitText(statusText(s), e.width()))
}

var aclModes = map[string]string{
	berth.ACLOff:    "everything is allowed; acl.enabled: true on all servers turns access control on",
	berth.ACLAllow:  "what no rule names is allowed",
	berth.ACLDeny:   "what no rule names is refused",
	berth.ACLDryRun: "what no rule names is allowed; `berth acl report` shows what deny would refuse",
}

func statusText(s berth.ACLStatus) string {
	b := &aclText{width: 20}
	b.field("Access control", s.Mode+": "+aclModes[s.Mode])
	switch {
	case s.Bootstrapped > 0:
		b.field("First token", "made")
	case s.Mode != berth.ACLOff:
		b.field("First token", "missing; make it with `berth acl bootstrap`")
	}
	b.field("Primary datacenter", s.Primary)
	others, agreed := otherModes(s)
	b.section("\nServers whose configuration has another mode", others)
	switch {
	case len(others) == 0:
	case len(s.OldAgents) > 0:
		b.WriteString("The mode stays until these agents run a version of berth with ACLs: " + strings.Join(s.OldAgents, ", ") + ".\n")
	case agreed:
		b.WriteString("All servers agree, so the leader changes the mode within seconds.\n")
	default:
		b.WriteString("The mode changes when all servers have the same one. Set the same acl.enabled, acl.default_policy and acl.dry_run\n" +
			"in the configuration of each, then run `berth reload` there.\n")
	}
	return b.String()
}

// otherModes lists the servers whose configuration has another mode than the one in force. The leader is about to change the mode when
// there are some and all servers agree.
func otherModes(s berth.ACLStatus) (others []string, agreed bool) {
	modes := map[string]bool{}
	for _, node := range slices.Sorted(maps.Keys(s.Wanted)) {
		modes[s.Wanted[node]] = true
		if s.Wanted[node] != s.Mode {
			others = append(others, node+": "+s.Wanted[node])
		}
	}
	return others, len(others) > 0 && len(modes) == 1
}

// modeKeys are the options that make the mode of access control.
var modeKeys = []string{"acl.enabled", "acl.default_policy", "acl.dry_run"}

// modeWait is how long the leader may need to change the mode after the last server has a new configuration.
const modeWait = 3 * time.Second

// showNewMode prints the status after a reload. While the servers agree on a new mode, it first waits until the leader has changed it.
func (e *env) showNewMode() {
	for end := time.Now().Add(modeWait); backoff.Sleep(e.ctx, 100*time.Millisecond) == nil; {
		var s berth.ACLStatus
		if err := e.agent.Get(e.ctx, "/v1/acl/status", nil, &s); err != nil {
			return // no server answers: the reload itself has succeeded
		}
		if _, agreed := otherModes(s); !agreed || time.Now().After(end) {
			e.text("\n" + strings.TrimSuffix(statusText(s), "\n"))
			return
		}
	}
}

type aclAdopt struct {
	aclOutput
	replace bool
}

func (c *aclAdopt) flags(f *flagSet) {
	f.server()
	f.formats()
	f.BoolVar(&c.replace, "replace", false, "delete the objects that the primary datacenter lacks")
}

// aclReplication is the part of the API's answer that matters here.
type aclReplication struct {
	Enabled, Running bool
	SourceDatacenter string
	LastErrorMessage string
}

func (c *aclAdopt) run(e *env, _ []string) int {
	if c.replace {
		if err := e.agent.Call(e.ctx, "POST", "/v1/acl/adopt", nil, nil, nil); err != nil {
			return e.aclFailed("adopting", err)
		}
		return c.done(e, "This datacenter takes the policies, roles and tokens of the primary one as soon as that can be reached. `berth acl adopt` shows whether it has them.")
	}
	var r aclReplication
	if err := e.agent.Get(e.ctx, "/v1/acl/replication", nil, &r); err != nil {
		return e.aclFailed("reading the state of the copying", err)
	}
	switch {
	case !r.Enabled:
		return e.show(r, "This datacenter copies nothing: it is the primary one, or access control is off.")
	case r.Running: // LastErrorMessage may be an old one
		return e.show(r, fmt.Sprintf("Nothing to do: this datacenter copies the policies, roles and tokens of %s.", r.SourceDatacenter))
	}
	text := fmt.Sprintf("The last try to copy from %s failed: %s", r.SourceDatacenter, r.LastErrorMessage)
	if strings.Contains(text, "berth acl adopt -replace") { // it does not help against other errors
		text += fmt.Sprintf("\n\n`berth acl adopt -replace` replaces the shared policies, roles and tokens of this datacenter by those of %s.\n"+
			"What only this datacenter has is lost, and clients with such a token are refused. Local tokens stay, without lost policies.", r.SourceDatacenter)
	}
	return e.show(r, fitText(text, e.width()))
}
