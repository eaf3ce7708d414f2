package clustercmd

import (
	"berth/cmd/berth/internal/cli"
)

var federationAcceptSpec = cli.Spec{
	Name: "operator federation accept", Synopsis: "Accept a datacenter whose servers were all replaced",
	Args: "DATACENTER",
	Help: "Makes this datacenter use the cluster that now runs under that name. Restore its backup there first:\n" +
		"if it is the primary datacenter, its policies, roles and tokens replace the replicated ones here.\n" +
		"If that would delete any, the command lists them and changes nothing.",
	New: func() cli.Action { return new(federationAcceptCommand) },
}

type federationAcceptCommand struct{ force bool }

func (c *federationAcceptCommand) Flags(f *cli.FlagSet) {
	f.Server()
	f.BoolVar(&c.force, "force", false, "accept even if that deletes policies, roles or tokens here")
}

func (c *federationAcceptCommand) Run(e *cli.Env, args []string) int {
	if len(args) != 1 {
		return e.Errorf("Error: name one datacenter, as `berth doctor` shows it")
	}
	out, err := e.Agent.Operator().AcceptDatacenter(e.Ctx, args[0], c.force)
	if err != nil {
		return e.Errorf("Error accepting the datacenter: %v", err)
	}
	e.Printf("Datacenter %s is now cluster %s.", out.Datacenter, out.ClusterID)
	return 0
}
