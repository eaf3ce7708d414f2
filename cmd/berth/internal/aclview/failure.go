package aclview

import (
	"errors"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
)

// Failed prints what failed, why, and what helps. It returns the exit status 1.
func Failed(e *cli.Env, what string, err error) int {
	help := ""
	switch {
	case client.HasStatus(err, 401):
		help = "\nAccess control is off, here or in the primary datacenter. To turn it on, set acl.enabled: true in the configuration of all servers there;\n" +
			"`berth acl status` shows which have it."
	case errors.Is(err, client.ErrUnknownSecret):
		help = "\nNo token has this SecretID now. To get a new one that may do everything, run `berth acl reset`, on a server of the primary datacenter:\n" +
			"there the local tokens of other datacenters are unknown."
	case errors.Is(err, client.ErrHostToken): // it has its remedy
	case client.HasStatus(err, 403) && e.Agent.Token == "" && !errors.Is(err, client.ErrBootstrapped): // which needs no token
		help = "\nIn a cluster without tokens, `berth acl bootstrap` makes the first one."
	}
	return e.Errorf("Error %s: %v%s", what, err, help)
}
