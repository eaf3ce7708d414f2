package main

import (
	"errors"

	"berth/daemon"
	"berth/daemon/options"
	"berth/internal/config"
	"berth/internal/host/sdnotify"
)

var agentSpecs = []spec{{
	name: "agent", synopsis: "Run the agent",
	help: "Registers this host's containers, checks their health, answers DNS and the HTTP API,\n" +
		"and is a member of the cluster. Most options are also keys of the configuration files and\n" +
		"environment variables; docs/config.md lists them.",
	make: func() action { return new(agentCommand) },
}}

type agentCommand struct {
	sources options.Sources
}

func (a *agentCommand) flags(f *flagSet) { options.AgentFlags(f.FlagSet, &a.sources) }

// usageStatus tells command.Run to return exitWrongUsage after wrong flags.
func (a *agentCommand) usageStatus() {}

func (a *agentCommand) run(e *env, args []string) int {
	if len(args) > 0 {
		return e.wrongUsage("Error: unexpected argument %q: every option starts with -", args[0])
	}
	return startAgent(e, a.sources)
}

// Exit statuses of the agent.
const (
	exitFailed     = 1
	exitWrongUsage = 2
	exitInvalid    = 3
	exitNoDNS      = 4 // a configured DNS address cannot be bound
)

// startAgent runs the agent until it gets a signal to stop, and returns the exit status.
func startAgent(e *env, sources options.Sources) int {
	sources.Environ, sources.Version = e.vars, version
	if err := e.configureInImage(&sources); err != nil {
		e.errorf("Error: %v", err)
		return exitInvalid
	}
	if err := e.enrollAgent(&sources); err != nil {
		return e.errorf("Error: %v", err)
	}
	return e.ended(daemon.Run(sdnotify.Claim(e.ctx), sources, e.stdout))
}

// ended prints the error that has ended an agent, and returns the exit status.
func (e *env) ended(err error) int {
	if err == nil {
		return 0
	}
	if errors.As(err, new(*config.Error)) {
		e.printProblems(err)
		e.adviseOnPermissions(err)
		return exitInvalid
	}
	e.errorf("==> %v", err)
	if errors.As(err, new(daemon.DNSError)) {
		return exitNoDNS
	}
	e.adviseOnPermissions(err)
	return exitFailed
}

// printProblems prints all errors in a configuration.
func (e *env) printProblems(err error) {
	var all *config.Error
	if !errors.As(err, &all) {
		e.errorf("Error: %v", err)
		return
	}
	for _, p := range all.Problems {
		e.errorf("Error: %s", p)
	}
}
