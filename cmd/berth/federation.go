package main

import "berth/internal/client"

var federationAcceptSpec = spec{
	name: "operator federation accept", synopsis: "Accept a datacenter whose servers were all replaced",
	args: "DATACENTER",
	help: "Makes this datacenter use the cluster that now runs under that name. Restore its backup there first:\n" +
		"if it is the primary datacenter, its policies, roles and tokens replace the replicated ones here.\n" +
		"If that would delete any, the command lists them and changes nothing.",
	make: func() action { return new(federationAcceptCommand) },
}

type federationAcceptCommand struct{ force bool }

func (c *federationAcceptCommand) flags(f *flagSet) {
	f.server()
	f.BoolVar(&c.force, "force", false, "accept even if that deletes policies, roles or tokens here")
}

func (c *federationAcceptCommand) run(e *env, args []string) int {
	if len(args) != 1 {
		return e.errorf("Error: name one datacenter, as `berth doctor` shows it")
	}
	var out struct{ Datacenter, ClusterID string }
	query := client.Query("name", args[0])
	if c.force {
		query.Set("force", "true")
	}
	if err := e.agent.Call(e.ctx, "POST", "/v1/operator/federation/accept", query, nil, &out); err != nil {
		return e.errorf("Error accepting the datacenter: %v", err)
	}
	e.printf("Datacenter %s is now cluster %s.", out.Datacenter, out.ClusterID)
	return 0
}
