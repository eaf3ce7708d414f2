package hostcmd

import (
	"errors"
	"flag"
	"fmt"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/migrate"
	"berth/internal/client"
)

var migrateSpecs = []cli.Spec{
	{
		Name: "migrate consul", Args: "ADDRESS",
		FlagsAfterDashes: true,
		Synopsis:         "Mirror Consul's nodes, services and health into berth",
		Help: "ADDRESS is the HTTP API of a Consul agent, preferably of the server that moves last. " +
			"The mirror runs until it is stopped. Its copies then stay, and a new start continues. " +
			"It does not mirror keys, sessions or ACLs: `berth snapshot restore` moves those.",
		New: func() cli.Action { return new(migrateConsul) },
	},
	{
		Name: "migrate status", Args: "[ADDRESS]",
		FlagsAfterDashes: true,
		Synopsis:         "Show which nodes have moved, and which are left in Consul",
		Help: "With ADDRESS it compares the clusters, and exits with 2 if their healthy instances differ. " +
			"Without, it shows what berth has.",
		New: func() cli.Action { return new(migrateStatus) },
	},
	{
		Name: "migrate hold", Args: "NODE",
		FlagsAfterDashes: true,
		Synopsis:         "Keep a host's instances in DNS while its agent is replaced",
		Help: "Returns when the agent may be stopped. The running mirror keeps each healthy instance " +
			"until it is healthy at the host's agent of the other cluster. It works in both directions.",
		New: func() cli.Action { return new(migrateHold) },
	},
	{
		Name: "migrate cleanup", Args: "[ADDRESS]",
		FlagsAfterDashes: true,
		Synopsis:         "Remove what the mirror wrote",
		Help:             "Stop the mirror first. With ADDRESS the copies in Consul are removed too.",
		New:              func() cli.Action { return new(migrateCleanup) },
	},
}

// consulFlags has the flags for the second agent of a command: those of the first, with a prefix.
type consulFlags struct {
	client client.Flags
	set    *flag.FlagSet
}

func (c *consulFlags) define(f *cli.FlagSet) {
	f.HTTP()
	c.set = flag.NewFlagSet("consul", flag.ContinueOnError)
	c.client.Define(c.set)
	c.set.VisitAll(func(x *flag.Flag) {
		if x.Name != "http-addr" {
			what, _, _ := strings.Cut(x.Usage, ";")
			_, variable, _ := strings.Cut(x.Usage, "then ")
			f.Var(x.Value, "consul-"+x.Name, fmt.Sprintf("for Consul: %s; %s", what, variable))
		}
	})
}

// open returns a client for the only argument. It ignores BERTH_ variables, whose token is not for Consul.
func (c *consulFlags) open(e *cli.Env, args []string) (*client.Client, error) {
	if len(args) != 1 || strings.TrimSpace(args[0]) == "" {
		return nil, errors.New("give one ADDRESS, the HTTP API of a Consul agent, such as 10.0.0.1:8500")
	}
	if err := c.set.Set("http-addr", withHTTPPort(args[0])); err != nil {
		return nil, err
	}
	consul := e.NewClient(&c.client, func(names ...string) string {
		return e.Getenv(slices.DeleteFunc(names, func(n string) bool { return strings.HasPrefix(n, "BERTH_") })...)
	})
	return consul, consul.Err()
}

// openIfGiven returns nil without an argument.
func (c *consulFlags) openIfGiven(e *cli.Env, args []string) (*client.Client, error) {
	if len(args) == 0 {
		return nil, nil
	}
	return c.open(e, args)
}

// withHTTPPort adds Consul's port to a bare host.
func withHTTPPort(address string) string {
	if strings.Contains(address, ":") && !strings.HasSuffix(address, "]") {
		return address
	}
	return address + ":8500"
}

type migrateConsul struct {
	consul   consulFlags
	toConsul bool
}

func (c *migrateConsul) Flags(f *cli.FlagSet) {
	c.consul.define(f)
	f.BoolVar(&c.toConsul, "to-consul", false, "also mirror berth's nodes to Consul; without it Consul is only read")
}

func (c *migrateConsul) Run(e *cli.Env, args []string) int {
	consul, err := c.consul.open(e, args)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	ctx, stop := signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	e.Agent.Warn = nil // the mirror has its own message, and logs it once
	log := func(line string) { e.Printf("%s %s", time.Now().Format(time.DateTime), line) }
	err = migrate.Run(ctx, migrate.Config{Consul: consul, Berth: e.Agent, ToConsul: c.toConsul, Log: log})
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	log("Stopped. The copies keep their present health until the mirror runs again, " +
		"or `berth migrate cleanup` removes them")
	return 0
}

type migrateStatus struct{ consul consulFlags }

func (c *migrateStatus) Flags(f *cli.FlagSet) {
	c.consul.define(f)
	f.Formats()
}

func (c *migrateStatus) Run(e *cli.Env, args []string) int {
	consul, err := c.consul.openIfGiven(e, args)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	report, err := migrate.Status(e.Ctx, consul, e.Agent)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	report.Nodes, report.Mesh = cli.OrEmpty(report.Nodes), cli.OrEmpty(report.Mesh)
	report.Differences, report.Warnings = cli.OrEmpty(report.Differences), cli.OrEmpty(report.Warnings)
	e.Result(struct {
		migrate.Report
		Compared bool
	}{report, consul != nil})
	rows := [][]string{{"Node", "Cluster", "Instances", "Healthy", "Notes"}}
	for _, n := range report.Nodes {
		rows = append(rows, []string{
			n.Name, n.Cluster(), strconv.Itoa(n.Instances), strconv.Itoa(n.Healthy), strings.Join(n.Notes, "; "),
		})
	}
	e.Table(rows)
	e.Printf("\n%s", report.Summary())
	if consul == nil {
		e.Printf("Consul was not asked. Give its ADDRESS to compare the clusters.")
		return 0
	}
	if len(report.Mesh) > 0 {
		e.Printf("Not mirrored, because berth has no service mesh: %s", strings.Join(report.Mesh, ", "))
	}
	if !report.ToConsul {
		e.Printf("Consul's clients do not see berth's nodes. To mirror those too, use -to-consul.")
	}
	for _, warning := range report.Warnings {
		e.Printf("Warning: %s", warning)
	}
	if len(report.Differences) == 0 && report.Partial {
		e.Printf("The copies match what the token can read, and may be incomplete.")
		return 0
	}
	if len(report.Differences) == 0 {
		e.Printf("The copies are up to date. They stay so only while `berth migrate consul` runs.")
		return 0
	}
	const maxShown = 20
	e.Printf("The clusters differ. Is `berth migrate consul` running, and without errors?")
	for _, line := range report.Differences[:min(len(report.Differences), maxShown)] {
		e.Printf("  %s", line)
	}
	if more := len(report.Differences) - maxShown; more > 0 {
		e.Printf("  and %d more", more)
	}
	return 2
}

type migrateHold struct {
	lasting time.Duration
	release bool
}

func (c *migrateHold) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.DurationVar(&c.lasting, "for", 10*time.Minute, "maximum duration; the instances are not checked meanwhile")
	f.BoolVar(&c.release, "release", false, "end the hold now")
}

func (c *migrateHold) Run(e *cli.Env, args []string) int {
	switch {
	case len(args) != 1:
		return e.Errorf("Error: migrate hold needs one NODE, the node name of the host that moves")
	case c.lasting <= 0:
		return e.Errorf("Error: -for needs a duration such as 10m; -release ends a hold")
	case c.release:
		if err := migrate.Release(e.Ctx, e.Agent, args[0]); err != nil {
			return e.Errorf("Error: %v", err)
		}
		e.Printf("Released %s", args[0])
		return 0
	}
	ctx, stop := signal.NotifyContext(e.Ctx, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	until := time.Now().Add(c.lasting)
	held, err := migrate.Hold(ctx, e.Agent, args[0], until)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	if held.Skipped != "" {
		e.Printf("Warning: the hold does not cover these services, so rename any that %s has first: %s", args[0], held.Skipped)
	}
	e.Printf("Holding %s until %s. Healthy instances: %d. Stop %s there now.",
		args[0], until.Format(time.TimeOnly), held.Instances, held.From)
	return 0
}

type migrateCleanup struct {
	consul consulFlags
	force  bool
}

func (c *migrateCleanup) Flags(f *cli.FlagSet) {
	c.consul.define(f)
	f.BoolVar(&c.force, "force", false, "also if a cluster that is in use loses healthy instances")
}

func (c *migrateCleanup) Run(e *cli.Env, args []string) int {
	consul, err := c.consul.openIfGiven(e, args)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	removed, err := migrate.Cleanup(e.Ctx, consul, e.Agent, c.force)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	for _, r := range removed {
		e.Printf("Removed from %s: nodes %d, instances %d", r.Cluster, r.Nodes, r.Instances)
	}
	return 0
}
