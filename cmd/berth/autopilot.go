package main

import (
	"fmt"
	"maps"
	"slices"

	"berth"
	"berth/internal/client"
	"berth/internal/text/duration"
)

var autopilotSpecs = []spec{
	{name: "operator autopilot get-config", synopsis: "Show autopilot's settings", make: showing((*flagSet).server, autopilotGet)},
	{name: "operator autopilot set-config", synopsis: "Change autopilot's settings", make: func() action { return &autopilotSet{} }},
	{name: "operator autopilot state", synopsis: "Show the health of the servers", make: func() action { return new(autopilotState) }},
}

const autopilotPath = "/v1/operator/autopilot/configuration"

func autopilotGet(e *env, _ []string) int {
	var conf berth.AutopilotConfig
	if err := e.agent.Get(e.ctx, autopilotPath, nil, &conf); err != nil {
		return e.errorf("Error querying Autopilot configuration: %v", err)
	}
	e.result(conf)
	e.printf("CleanupDeadServers = %v", conf.CleanupDeadServers)
	e.printf("LastContactThreshold = %v", conf.LastContactThreshold)
	e.printf("MaxTrailingLogs = %v", conf.MaxTrailingLogs)
	e.printf("MinQuorum = %v", conf.MinQuorum)
	e.printf("ServerStabilizationTime = %v", conf.ServerStabilizationTime)
	e.printf("RedundancyZoneTag = %q", conf.RedundancyZoneTag)
	e.printf("DisableUpgradeMigration = %v", conf.DisableUpgradeMigration)
	e.printf("UpgradeVersionTag = %q", conf.UpgradeVersionTag)
	return 0
}

// autopilotSet changes the settings that its flags have, and no others.
type autopilotSet struct {
	changes []func(*berth.AutopilotConfig)
}

func (c *autopilotSet) flags(f *flagSet) {
	f.http()
	change := func(name, usage string, parse func(string) (func(*berth.AutopilotConfig), error)) {
		f.Func(name, usage, func(text string) error {
			do, err := parse(text)
			c.changes = append(c.changes, do)
			return err
		})
	}
	change("cleanup-dead-servers", "true or false: remove failed servers when a new one has taken their place", func(s string) (func(*berth.AutopilotConfig), error) {
		var b bool
		_, err := fmt.Sscan(s, &b)
		return func(a *berth.AutopilotConfig) { a.CleanupDeadServers = b }, err
	})
	change("max-trailing-logs", "maximum log lag of a healthy server, in entries", func(s string) (func(*berth.AutopilotConfig), error) {
		var n uint64
		_, err := fmt.Sscan(s, &n)
		return func(a *berth.AutopilotConfig) { a.MaxTrailingLogs = n }, err
	})
	change("min-quorum", "minimum servers that dead server cleanup leaves", func(s string) (func(*berth.AutopilotConfig), error) {
		var n uint
		_, err := fmt.Sscan(s, &n)
		return func(a *berth.AutopilotConfig) { a.MinQuorum = n }, err
	})
	change("last-contact-threshold", "maximum time without contact for a healthy server", func(s string) (func(*berth.AutopilotConfig), error) {
		d, err := duration.Parse(s)
		return func(a *berth.AutopilotConfig) { a.LastContactThreshold = berth.Duration(d) }, err
	})
	change("server-stabilization-time", "how long a new server must be healthy before it votes", func(s string) (func(*berth.AutopilotConfig), error) {
		d, err := duration.Parse(s)
		return func(a *berth.AutopilotConfig) { a.ServerStabilizationTime = berth.Duration(d) }, err
	})
}

func (c *autopilotSet) run(e *env, _ []string) int {
	var conf berth.AutopilotConfig
	if err := e.agent.Get(e.ctx, autopilotPath, nil, &conf); err != nil {
		return e.errorf("Error querying Autopilot configuration: %v", err)
	}
	for _, do := range c.changes {
		do(&conf)
	}
	var ok bool
	if err := e.agent.Put(e.ctx, autopilotPath, client.Query("cas", fmt.Sprint(conf.ModifyIndex)), conf, &ok); err != nil {
		return e.errorf("Error setting Autopilot configuration: %v", err)
	}
	if !ok {
		return e.errorf("Configuration could not be atomically updated, please try again")
	}
	e.printf("Configuration updated!")
	return 0
}

type autopilotState struct{}

func (c *autopilotState) flags(f *flagSet) {
	f.server()
	f.formats()
	f.format.allowed = nil // releases take any other value as pretty
}

func (c *autopilotState) run(e *env, _ []string) int {
	if e.wantsJSON() {
		var state any
		if err := e.agent.Get(e.ctx, "/v1/operator/autopilot/state", nil, &state); err != nil {
			return e.errorf("Error querying Autopilot state: %v", err)
		}
		e.result(state)
		return 0
	}
	var state struct {
		Healthy          bool
		FailureTolerance int
		Leader           string
		Voters, Problems []string
		Servers          map[string]struct {
			Name, Address, NodeStatus, SerfStatus, Version, Status string
			Healthy, Leader, Voter                                 bool
			LastContact                                            berth.Duration
			LastTerm, LastIndex                                    uint64
		}
	}
	if err := e.agent.Get(e.ctx, "/v1/operator/autopilot/state", nil, &state); err != nil {
		return e.errorf("Error querying Autopilot state: %v", err)
	}
	e.printf("Healthy:           %v\nFailure Tolerance: %d\nLeader:            %s", state.Healthy, state.FailureTolerance, state.Leader)
	rows := [][]string{{"ID", "Name", "Address", "Version", "Status", "Healthy", "Last Contact", "Last Term", "Last Index"}}
	for _, id := range slices.Sorted(maps.Keys(state.Servers)) {
		s := state.Servers[id]
		rows = append(rows, []string{
			id, s.Name, s.Address, s.Version, s.Status, fmt.Sprint(s.Healthy), s.LastContact.String(), fmt.Sprint(s.LastTerm), fmt.Sprint(s.LastIndex),
		})
	}
	e.printf("")
	e.table(rows)
	for _, p := range state.Problems {
		e.printf("\nProblem: %s", p)
	}
	return 0
}
