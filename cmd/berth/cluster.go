package main

import (
	"context"
	"errors"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"berth/daemon"
	"berth/internal/backoff"
	"berth/internal/client"
	"berth/internal/join/removal"
)

var clusterSpecs = []spec{
	{
		name: "join", args: "ADDRESS...", synopsis: "Make this agent join a cluster",
		literal: always, // it succeeds if any word is an address that works
		make:    func() action { return new(joinCommand) },
	},
	{
		name: "leave", synopsis: "Make this agent leave the cluster and stop",
		help: "A host of `berth init` then stays out, also after a reboot, until `berth join` or `berth init -join`\n" +
			"runs on it. A datacenter's only voting server continues its cluster at its next start.",
		make: simple((*flagSet).http, leaveCommand),
	},
	{
		name: "force-leave", args: "NODE", synopsis: "Mark a failed member as left",
		help: "With -prune the member is also taken off the list. It may return: `berth remove` retires a host.",
		make: func() action { return new(forceLeaveCommand) },
	},
	removeSpec,
	{name: "reload", synopsis: "Reload this agent's configuration", make: simple((*flagSet).http, reloadCommand)},
}

type joinCommand struct {
	wan bool
}

func (c *joinCommand) flags(f *flagSet) {
	f.http()
	f.BoolVar(&c.wan, "wan", false, "join a server of another datacenter")
}

func (c *joinCommand) run(e *env, args []string) int {
	if len(args) == 0 {
		return e.errorf("Error: name at least one address to join")
	}
	q := url.Values{}
	if c.wan {
		q.Set("wan", "1")
	}
	joins := 0
	for _, addr := range args {
		if err := e.join(addr, q); err != nil {
			e.errorf("Error joining address '%s': %v", addr, err)
			continue
		}
		joins++
	}
	if joins == 0 {
		return e.errorf("Failed to join any nodes.")
	}
	e.printf("Successfully joined cluster by contacting %d nodes.", joins)
	return 0
}

// returnWait is how long a host that had left gets to start again, and to fetch a gossip key that it has missed.
const returnWait = 30 * time.Second

func (e *env) join(addr string, q url.Values) error {
	try := func() error { return e.agent.Put(e.ctx, "/v1/agent/join/"+client.Segment(addr), q, nil, nil) }
	err := try()
	if err == nil || !strings.Contains(err.Error(), removal.Returning) {
		return err
	}
	ctx, cancel := context.WithTimeout(e.ctx, returnWait)
	defer cancel()
	pause := backoff.Backoff{Min: 100 * time.Millisecond, Max: time.Second}
	for err != nil && pause.Wait(ctx) == nil {
		err = try()
	}
	return err
}

func leaveCommand(e *env, args []string) int {
	if len(args) > 0 {
		return e.errorf("Error: leave takes no argument; to retire another host use `berth remove`")
	}
	e.warnDependents()
	if err := e.agent.Put(e.ctx, "/v1/agent/leave", nil, nil, nil); err != nil {
		return e.errorf("Error leaving: %v", err)
	}
	e.printf("Graceful leave complete")
	return 0
}

type forceLeaveCommand struct {
	prune, wan bool
}

func (c *forceLeaveCommand) flags(f *flagSet) {
	f.http()
	f.BoolVar(&c.prune, "prune", false, "remove the member from the list")
	f.BoolVar(&c.wan, "wan", false, "look in the WAN pool")
}

func (c *forceLeaveCommand) run(e *env, args []string) int {
	if len(args) != 1 {
		return e.errorf("Error: force-leave needs the name of one node")
	}
	q := url.Values{}
	if c.prune {
		q.Set("prune", "")
	}
	if c.wan {
		q.Set("wan", "1")
	}
	if err := e.agent.Put(e.ctx, "/v1/agent/force-leave/"+client.Segment(args[0]), q, nil, nil); err != nil {
		return e.errorf("Error force leaving: %v", err)
	}
	return 0
}

func reloadCommand(e *env, _ []string) int {
	var done daemon.Reloaded
	if err := e.agent.Put(e.ctx, "/v1/agent/reload", nil, nil, &done); err != nil && !errors.Is(err, io.EOF) { // Consul says nothing
		return e.errorf("Error reloading: %v", err)
	}
	e.printf("Configuration reload triggered")
	if len(done.Applied) > 0 {
		e.printf("Changed and in force: %s", strings.Join(done.Applied, ", "))
	}
	if len(done.NeedsRestart) > 0 {
		e.printf("Changed, but needs a restart: %s", strings.Join(done.NeedsRestart, ", "))
	}
	if slices.ContainsFunc(done.Applied, func(key string) bool { return slices.Contains(modeKeys, key) }) {
		e.showNewMode()
	}
	return 0
}
