package main

import (
	"fmt"
	"slices"
	"strings"

	"berth/internal/client"
)

// aclSpecs are all commands of access control. The files acl*.go have one topic each.
var aclSpecs = slices.Concat(aclAgentSpecs, aclExplainSpecs, aclPolicySpecs, aclResetSpecs, aclRoleSpecs, aclSeenSpecs, aclTemplateSpecs, aclTokenSpecs)

// aclOutput has the flags that say how a command prints what it got.
type aclOutput struct {
	meta bool
}

// metaFlags are the flags of commands that get policies, roles or tokens from the servers and print them.
func (o *aclOutput) metaFlags(f *flagSet) {
	f.server()
	f.formats()
	o.metaFlag(f)
}

func (o *aclOutput) metaFlag(f *flagSet) {
	f.BoolVar(&o.meta, "meta", false, "also print the hash and the indexes; JSON always has them")
}

// tokenFlags are the flags of commands that print one token.
func (o *aclOutput) tokenFlags(f *flagSet) {
	f.formats()
	f.format.allowed = append(f.format.allowed, formatSecret)
	f.Lookup("format").Usage = "pretty, json, or secret for the SecretID alone"
	o.metaFlag(f)
}

// done prints that a change succeeded. JSON is what the API answers: true.
func (o *aclOutput) done(e *env, format string, args ...any) int {
	return e.show(true, fitText(fmt.Sprintf(format, args...), e.width()))
}

// object prints a policy, a role or a token, or else the error of the step that what names.
func (o *aclOutput) object(e *env, what string, x aclObject, err error) int {
	if err != nil {
		return e.aclFailed(what, err)
	}
	if t, ok := x.(*aclToken); ok && e.flags.format.name == formatSecret {
		return e.show(nil, t.SecretID)
	}
	b := &aclText{meta: o.meta}
	x.write(b)
	return e.show(x, b.String())
}

// aclFailed prints what failed, why, and what helps. It returns the exit status 1.
func (e *env) aclFailed(what string, err error) int {
	help := ""
	switch {
	case client.HasStatus(err, 401):
		help = "\nAccess control is off, here or in the primary datacenter. To turn it on, set acl.enabled: true in the configuration of all servers there;\n" +
			"`berth acl status` shows which have it."
	case client.HasStatus(err, 403) && strings.HasSuffix(err.Error(), "(ACL not found)"):
		help = "\nNo token has this SecretID now. To get a new one that may do everything, run `berth acl reset`, on a server of the primary datacenter:\n" +
			"there the local tokens of other datacenters are unknown."
	case strings.Contains(err.Error(), client.HostTokenRemedy):
	case client.HasStatus(err, 403) && e.agent.Token == "" && !strings.Contains(err.Error(), "ACL bootstrap"): // which needs no token
		help = "\nIn a cluster without tokens, `berth acl bootstrap` makes the first one."
	}
	return e.errorf("Error %s: %v%s", what, err, help)
}
