package servicecmd

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/daemon/options"
	"berth/internal/client"
)

var serviceSpecs = []cli.Spec{
	{
		Name: "services register", Args: "[FILE...]", Synopsis: "Register services with this agent",
		Literal: existingFiles,
		Help:    "Registers the services in the files (YAML, JSON or HCL, as in the agent's configuration), or the one that\nthe options describe.",
		New:     func() cli.Action { return new(registerCommand) },
	},
	{
		Name: "services deregister", Args: "[FILE...]", Synopsis: "Deregister services from this agent",
		Literal: existingFiles,
		Help:    "Deregisters the services in the files, or the one with the given ID.",
		New:     func() cli.Action { return new(deregisterCommand) },
	},
}

type registerCommand struct {
	def    berth.ServiceDefinition
	tags   cli.Words
	meta   cli.Pairs
	tagged cli.Pairs
}

func (c *registerCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.StringVar(&c.def.ID, "id", "", "ID, unique on the node; empty is the name")
	f.StringVar(&c.def.Name, "name", "", "name of the service")
	f.StringVar(&c.def.Address, "address", "", "address of the instance; empty is the node's")
	f.IntVar(&c.def.Port, "port", 0, "port")
	f.StringVar(&c.def.SocketPath, "socket", "", "unix socket instead of address and port")
	f.StringVar(&c.def.Kind, "kind", "", "accepted when empty; there is no service mesh")
	f.Var(&c.tags, "tag", "tag; repeatable")
	f.Var(&c.meta, "meta", "metadata key=value; repeatable")
	f.Var(&c.tagged, "tagged-address", "further address tag=host:port; repeatable")
}

func (c *registerCommand) Run(e *cli.Env, args []string) int {
	defs, err := c.definitions(args)
	if err != nil {
		cli.PrintConfigErrors(e, err)
		return 1
	}
	for _, d := range defs {
		if err := e.Agent.Agent().Register(e.Ctx, d); err != nil {
			return e.Errorf("Error registering service %q: %v", d.Name, err)
		}
		e.Printf("Registered service: %s", d.Name)
	}
	return 0
}

// definitions reads the files, or makes one definition from the flags.
func (c *registerCommand) definitions(files []string) ([]berth.ServiceDefinition, error) {
	if len(files) > 0 {
		return options.ReadServices(files)
	}
	c.def.Tags, c.def.Meta = c.tags, c.meta
	if c.def.Name == "" {
		return nil, fmt.Errorf("services register needs a file, or -name")
	}
	for tag, text := range c.tagged {
		host, port, err := net.SplitHostPort(text)
		if err != nil {
			return nil, fmt.Errorf("-tagged-address %s=%s: write it as tag=host:port", tag, text)
		}
		n, err := strconv.Atoi(port)
		if err != nil {
			return nil, fmt.Errorf("-tagged-address %s=%s: %q is not a port", tag, text, port)
		}
		if c.def.TaggedAddresses == nil {
			c.def.TaggedAddresses = map[string]berth.ServiceAddress{}
		}
		c.def.TaggedAddresses[tag] = berth.ServiceAddress{Address: host, Port: n}
	}
	return []berth.ServiceDefinition{c.def}, nil
}

type deregisterCommand struct {
	id string
}

func (c *deregisterCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.StringVar(&c.id, "id", "", "ID of the service instance")
}

func (c *deregisterCommand) Run(e *cli.Env, args []string) int {
	ids := []string{c.id}
	if len(args) > 0 {
		defs, err := options.ReadServices(args)
		if err != nil {
			cli.PrintConfigErrors(e, err)
			return 1
		}
		ids = nil
		for _, d := range defs {
			ids = append(ids, cmp.Or(d.ID, d.Name))
		}
	}
	for _, id := range ids {
		if id == "" {
			return e.Errorf("Error: services deregister needs a file, or -id")
		}
		if err := e.Agent.Agent().Deregister(e.Ctx, id); err != nil {
			if client.HasStatus(err, http.StatusNotFound) {
				defer inventory.SuggestInstance(e, id)
			}
			return e.Errorf("Error deregistering service %q: %v", id, err)
		}
		e.Printf("Deregistered service: %s", id)
	}
	return 0
}

// existingFiles is a cli.Spec.Literal.
func existingFiles(_ *cli.FlagSet, words []string) bool {
	return !slices.ContainsFunc(words, func(name string) bool {
		_, err := os.Stat(name)
		return err != nil
	})
}
