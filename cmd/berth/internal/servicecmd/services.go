package servicecmd

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/daemon/options"
	"berth/internal/client"
	"berth/internal/dropin/consulservice"
	"berth/internal/text/plain"
)

var serviceSpecs = []cli.Spec{
	{
		Name: "services register", Args: "[FILE...]", Synopsis: "Register services with this agent",
		Literal: existingFiles,
		Help:    registerHelp,
		New:     func() cli.Action { return new(registerCommand) },
	},
	{
		Name: "services deregister", Args: "[FILE...]", Synopsis: "Deregister services from this agent",
		Literal: existingFiles,
		Help: "Deregisters the services in the files, or the one with the given ID, which is its name by default.\n" +
			"Run it on each host that has registered the service:\n\n  berth services deregister -id nas\n\n" +
			"A service of the agent's configuration returns at the next reload: delete its definition instead.",
		New: func() cli.Action { return new(deregisterCommand) },
	},
}

const registerHelp = `Registers the services in the files (YAML, JSON or HCL, each below the key service), or the one that
the options describe. They outlast a restart. This gives a device without an agent a check and a name:

  berth services register -name nas -address 10.0.0.7 -port 5000 \
    -check-http /health -hosts nas.example.com

For a name in your own domain, first run ` + "`berth domain add example.com`" + ` once, on a server.

The device is out of DNS while this host is down, so run the same command on a second host. It then
stays while either host finds it healthy. To change it, repeat the whole command, with -hosts too.
Only its checks stay if you give none.`

// checkInterval is also the timeout. Both are the defaults of checks in labels.
const checkInterval = berth.Duration(10 * time.Second)

type registerCommand struct {
	def       berth.ServiceDefinition
	tags      cli.Words
	meta      cli.Pairs
	tagged    cli.Pairs
	hosts     cli.Words
	checkHTTP string
	checkTCP  bool
	accepted  cli.Words
}

func (c *registerCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.StringVar(&c.def.ID, "id", "", "ID, unique on the node; empty is the name")
	f.StringVar(&c.def.Name, "name", "", "name of the service")
	f.StringVar(&c.def.Address, "address", "", "address of the instance; empty is the node's")
	f.IntVar(&c.def.Port, "port", 0, "port")
	f.StringVar(&c.def.SocketPath, "socket", "", "unix socket instead of address and port")
	f.StringVar(&c.def.Kind, "kind", "", "accepted when empty; there is no service mesh")
	f.StringVar(&c.checkHTTP, "check-http", "", "path that must respond with 2xx every 10 s; for HTTPS, the whole URL")
	f.Var(&c.accepted, "check-accept-status", "statuses that pass -check-http besides 2xx, such as 401 or 302,401-403 for a login")
	f.BoolVar(&c.checkTCP, "check-tcp", false, "the port must accept connections; also for a device with a self-signed certificate")
	f.Var(&c.hosts, "hosts", "comma-separated names below a private domain such as lan, or one of 'berth domain add'")
	f.Var(&c.tags, "tag", "tag; repeatable")
	f.Var(&c.meta, "meta", "metadata key=value; repeatable")
	f.Var(&c.tagged, "tagged-address", "further address tag=host:port; repeatable")
}

func (c *registerCommand) Run(e *cli.Env, args []string) int {
	defs, err := c.definitions(args)
	if err != nil {
		cli.PrintConfigErrors(e, err)
		if c.def.Name == "" && len(args) > 0 && !existingFiles(nil, args[:1]) {
			e.Errorf("For a service of that name, write -name %s.", plain.Operand(args[0]))
		}
		return 1
	}
	register := e.Agent.Agent().Register
	if len(c.def.Checks) > 0 {
		register = e.Agent.Agent().Replace
	}
	for _, d := range defs {
		mistakes, isDevice := consulservice.Mistakes(&d), len(c.def.Checks) > 0 || len(d.Hosts) > 0
		if isDevice || e.Width() > 0 {
			mistakes = append(mistakes, compareWithFormer(e, &d)...)
		}
		for _, why := range mistakes {
			if isDevice {
				return e.Errorf("Error: %s", why)
			}
			e.Errorf("Warning: %s", why) // Consul takes such a definition, and programs may read it in the catalog
		}
		if err := register(e.Ctx, d); err != nil {
			return e.Errorf("Error registering service %q: %v", d.Name, client.ExplainRegistration(err))
		}
		e.Printf("Registered service: %s", d.Name)
	}
	if len(c.def.Checks) > 0 && e.Width() > 0 {
		noteOnDevice(e, &c.def)
	}
	return 0
}

// addChecks leaves their address to the agent, which knows that of its node.
func (c *registerCommand) addChecks() error {
	add := func(target berth.CheckTarget, accepted []string) {
		target.Interval, target.Timeout = checkInterval, checkInterval
		c.def.Checks = append(c.def.Checks, &berth.CheckDefinition{CheckTarget: target, AcceptStatus: accepted})
	}
	isPath := strings.HasPrefix(c.checkHTTP, "/")
	if c.def.Port == 0 && (isPath || c.checkTCP) {
		return errors.New("the check needs the service's port: add -port")
	}
	if c.checkHTTP != "" {
		add(berth.CheckTarget{HTTP: c.checkHTTP}, c.accepted)
	}
	if c.checkTCP {
		add(berth.CheckTarget{TCP: berth.OwnPort}, nil)
	}
	return nil
}

// definitions reads the files, or makes one definition from the flags.
func (c *registerCommand) definitions(files []string) ([]berth.ServiceDefinition, error) {
	if c.checkHTTP != "" && !consulservice.IsHTTPTarget(c.checkHTTP) {
		return nil, fmt.Errorf("-check-http %q: give a path such as /health, or an http or https URL", c.checkHTTP)
	}
	if len(c.accepted) > 0 && c.checkHTTP == "" {
		return nil, errors.New("-check-accept-status needs -check-http; in a file, write accept_status in the HTTP check")
	}
	if len(files) > 0 && (c.checkTCP || c.checkHTTP != "" || len(c.hosts) > 0) {
		return nil, fmt.Errorf("unexpected argument %q: -check-tcp takes no value, -hosts and -check-accept-status take commas, "+
			"and a file has its own check and hosts", files[0])
	}
	if len(files) > 0 {
		return options.ReadServices(files)
	}
	c.def.Tags, c.def.Meta = c.tags, c.meta
	if c.def.Name == "" {
		return nil, fmt.Errorf("services register needs a file, or -name")
	}
	for _, list := range c.hosts {
		c.def.Hosts = append(c.def.Hosts, strings.FieldsFunc(list, func(r rune) bool { return r == ',' })...)
	}
	if err := c.addChecks(); err != nil {
		return nil, err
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
	id, name string
}

func (c *deregisterCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.StringVar(&c.id, "id", "", "ID of the service instance")
	f.StringVar(&c.name, "name", "", "name of a service that was registered without -id")
}

func (c *deregisterCommand) Run(e *cli.Env, args []string) int {
	ids := []string{cmp.Or(c.id, c.name)}
	if len(args) > 0 {
		defs, err := options.ReadServices(args)
		if err != nil {
			cli.PrintConfigErrors(e, err)
			if !existingFiles(nil, args[:1]) {
				e.Errorf("For a service with that ID, run `berth services deregister -id %s`.", plain.Operand(args[0]))
			}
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
			return deregisterFailed(e, id, err)
		}
		e.Printf("Deregistered service: %s", id)
		if hosts := otherHosts(e, id); hosts != "" {
			e.Printf("It is still registered on %s, where the same command removes it.", hosts)
		}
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
