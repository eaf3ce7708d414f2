package main

import (
	"errors"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/hostcmd"
	"berth/daemon"
	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/host/sdnotify"
)

var agentSpecs = []cli.Spec{{
	Name: "agent", Synopsis: "Run the agent",
	Help: "Registers this host's containers, checks their health, answers DNS and the HTTP API,\n" +
		"and is a member of the cluster. Most options are also keys of the configuration files and\n" +
		"environment variables; docs/reference/config.md lists them.",
	New: func() cli.Action { return new(agentCommand) },

	UsageStatus: cli.ExitWrongUsage,
}}

type agentCommand struct {
	sources options.Sources
}

func (a *agentCommand) Flags(f *cli.FlagSet) { options.AgentFlags(f.FlagSet, &a.sources) }

func (a *agentCommand) Run(e *cli.Env, args []string) int {
	if len(args) > 0 {
		return e.WrongUsage("Error: unexpected argument %q: every option starts with -", args[0])
	}
	return startAgent(e, a.sources)
}

// exitInvalid is the exit status of an agent whose configuration has errors.
const exitInvalid = 3

// startAgent runs the agent until it gets a signal to stop, and returns the exit status.
func startAgent(e *cli.Env, sources options.Sources) int {
	sources.Environ, sources.Version = e.Vars, version
	if err := configureInImage(e, &sources); err != nil {
		e.Errorf("Error: %v", err)
		return exitInvalid
	}
	if err := hostcmd.EnrollAgent(e, &sources); err != nil {
		return e.Errorf("Error: %v", err)
	}
	return ended(e, daemon.Run(sdnotify.Claim(e.Ctx), sources, e.Stdout))
}

// ended prints the error that has ended an agent, and returns the exit status.
func ended(e *cli.Env, err error) int {
	if err == nil {
		return 0
	}
	if errors.As(err, new(*config.Error)) {
		cli.PrintConfigErrors(e, err)
		adviseOnPermissions(e, err)
		return exitInvalid
	}
	e.Errorf("==> %v", err)
	if errors.As(err, new(daemon.DNSError)) {
		return cli.ExitNoDNS
	}
	adviseOnPermissions(e, err)
	return cli.ExitFailed
}
