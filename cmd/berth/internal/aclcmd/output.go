package aclcmd

import (
	"fmt"

	"berth/cmd/berth/internal/aclview"
	"berth/cmd/berth/internal/cli"
)

// aclOutput has the flags that say how a command prints what it got.
type aclOutput struct {
	meta bool
}

// metaFlags are the flags of commands that get policies, roles or tokens from the servers and print them.
func (o *aclOutput) metaFlags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	o.metaFlag(f)
}

func (o *aclOutput) metaFlag(f *cli.FlagSet) {
	f.BoolVar(&o.meta, "meta", false, "also print the hash and the indexes; JSON always has them")
}

// tokenFlags are the flags of commands that print one token.
func (o *aclOutput) tokenFlags(f *cli.FlagSet) {
	f.Formats()
	f.Format.Allowed = append(f.Format.Allowed, formatSecret)
	f.Lookup("format").Usage = "pretty, json, or secret for the SecretID alone"
	o.metaFlag(f)
}

// done prints that a change succeeded. JSON is what the API answers: true.
func (o *aclOutput) done(e *cli.Env, format string, args ...any) int {
	return e.Show(true, cli.FitText(fmt.Sprintf(format, args...), e.Width()))
}

// object prints a policy, a role or a token, or else the error of the step that what names.
func (o *aclOutput) object(e *cli.Env, what string, x aclObject, err error) int {
	if err != nil {
		return aclview.Failed(e, what, err)
	}
	if t, ok := x.(*aclToken); ok && e.Flags.Format.Name == formatSecret {
		return e.Show(nil, t.SecretID)
	}
	b := &aclview.Text{Meta: o.meta}
	x.write(b)
	return e.Show(x.compact(), b.String())
}

// formatSecret is the value of -format that prints a token's SecretID alone.
const formatSecret = "secret"
