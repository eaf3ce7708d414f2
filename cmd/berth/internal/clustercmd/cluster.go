package clustercmd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/doctor"
	"berth/internal/join/jointoken"
)

var clusterSpecs = []cli.Spec{
	{
		Name: "join", Args: "ADDRESS...", Synopsis: "Make this agent join a cluster",
		Literal: cli.AlwaysLiteral, // it succeeds if any word is an address that works
		New:     func() cli.Action { return new(joinCommand) },
	},
	{
		Name: "leave", Synopsis: "Make this agent leave the cluster and stop",
		Help: "A host of `berth init` then stays out, also after a reboot, until `berth join` or `berth init -join`\n" +
			"runs on it. A datacenter's only voting server continues its cluster at its next start.\n" +
			"A server refuses if the others need its vote for a quorum.",
		New: cli.Simple((*cli.FlagSet).HTTP, leaveCommand),
	},
	{
		Name: "force-leave", Args: "NODE", Synopsis: "Mark a failed member as left",
		Help: "With -prune the member is also taken off the list. It may return: `berth remove` retires a host.",
		New:  func() cli.Action { return new(forceLeaveCommand) },
	},
	removeSpec,
	{Name: "reload", Synopsis: "Reload this agent's configuration", New: cli.Simple((*cli.FlagSet).HTTP, reloadCommand)},
}

type joinCommand struct {
	wan bool
}

func (c *joinCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.BoolVar(&c.wan, "wan", false, "join a server of another datacenter")
}

func (c *joinCommand) Run(e *cli.Env, args []string) int {
	if slices.ContainsFunc(args, jointoken.In) || jointoken.In(e.Agent.Token) {
		const advice = "`berth join` takes addresses. With a join token, run `berth init -join TOKEN` as root."
		// The agent would ask a name server for each word.
		args = slices.DeleteFunc(slices.Clone(args), func(word string) bool {
			return jointoken.In(word) || strings.HasPrefix(word, "-")
		})
		if len(args) == 0 {
			return e.Errorf("Error: %s", advice)
		}
		e.Errorf("Warning: %s", advice)
	}
	if len(args) == 0 {
		return e.Errorf("Error: name at least one address to join")
	}
	joins := 0
	for _, addr := range args {
		if err := join(e, addr, c.wan); err != nil {
			e.Errorf("Error joining address '%s': %v", addr, err)
			continue
		}
		joins++
	}
	if joins == 0 {
		return e.Errorf("Failed to join any nodes.")
	}
	e.Printf("Successfully joined cluster by contacting %d nodes.", joins)
	return 0
}

// returnWait is how long a host that had left gets to start again, and to fetch a gossip key that it has missed.
const returnWait = 30 * time.Second

func join(e *cli.Env, addr string, wan bool) error {
	try := func() error { return e.Agent.Agent().Join(e.Ctx, addr, wan) }
	err := try()
	if !errors.Is(err, client.ErrReturning) {
		return err
	}
	ctx, cancel := context.WithTimeout(e.Ctx, returnWait)
	defer cancel()
	pause := backoff.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
	for err != nil && pause.Wait(ctx) == nil {
		err = try()
	}
	return err
}

func leaveCommand(e *cli.Env, args []string) int {
	if len(args) > 0 {
		return e.Errorf("Error: leave takes no argument; to retire another host use `berth remove`")
	}
	warnDependents(e)
	if err := e.Agent.Agent().Leave(e.Ctx); err != nil {
		return e.Errorf("Error leaving: %v", err)
	}
	e.Printf("Graceful leave complete")
	return 0
}

type forceLeaveCommand struct {
	prune, wan bool
}

func (c *forceLeaveCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.BoolVar(&c.prune, "prune", false, "remove the member from the list")
	f.BoolVar(&c.wan, "wan", false, "look in the WAN pool")
}

func (c *forceLeaveCommand) Run(e *cli.Env, args []string) int {
	if len(args) != 1 {
		return e.Errorf("Error: force-leave needs the name of one node")
	}
	o := client.ForceLeaveOptions{Prune: c.prune, WAN: c.wan}
	if err := e.Agent.Agent().ForceLeave(e.Ctx, args[0], o); err != nil {
		return e.Errorf("Error force leaving: %v", err)
	}
	return 0
}

// warnDependents warns if the agent, which is about to stop, is the DNS server of containers.
func warnDependents(e *cli.Env) {
	ctx, cancel := context.WithTimeout(e.Ctx, 15*time.Second)
	defer cancel()
	api, local := e.Agent.LocalPort()
	if !local {
		return
	}
	if text := doctor.StopWarning(ctx, new(hostdns.Host), api); text != "" {
		e.Errorf("Warning: %s", text)
	}
}
