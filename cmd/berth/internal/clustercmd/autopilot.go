package clustercmd

import (
	"fmt"
	"maps"
	"slices"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/text/duration"
)

var autopilotSpecs = []cli.Spec{
	{Name: "operator autopilot get-config", Synopsis: "Show autopilot's settings", New: cli.Showing((*cli.FlagSet).Server, autopilotGet)},
	{Name: "operator autopilot set-config", Synopsis: "Change autopilot's settings", New: func() cli.Action { return &autopilotSet{} }},
	{Name: "operator autopilot state", Synopsis: "Show the health of the servers", New: func() cli.Action { return new(autopilotState) }},
}

func autopilotGet(e *cli.Env, _ []string) int {
	conf, err := e.Agent.Operator().AutopilotConfig(e.Ctx)
	if err != nil {
		return e.Errorf("Error querying Autopilot configuration: %v", err)
	}
	e.Result(conf)
	e.Printf("CleanupDeadServers = %v", conf.CleanupDeadServers)
	e.Printf("LastContactThreshold = %v", conf.LastContactThreshold)
	e.Printf("MaxTrailingLogs = %v", conf.MaxTrailingLogs)
	e.Printf("MinQuorum = %v", conf.MinQuorum)
	e.Printf("ServerStabilizationTime = %v", conf.ServerStabilizationTime)
	e.Printf("RedundancyZoneTag = %q", conf.RedundancyZoneTag)
	e.Printf("DisableUpgradeMigration = %v", conf.DisableUpgradeMigration)
	e.Printf("UpgradeVersionTag = %q", conf.UpgradeVersionTag)
	return 0
}

// autopilotSet changes the settings that its flags have, and no others.
type autopilotSet struct {
	changes []func(*berth.AutopilotConfig)
}

func (c *autopilotSet) Flags(f *cli.FlagSet) {
	f.HTTP()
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

func (c *autopilotSet) Run(e *cli.Env, _ []string) int {
	conf, err := e.Agent.Operator().AutopilotConfig(e.Ctx)
	if err != nil {
		return e.Errorf("Error querying Autopilot configuration: %v", err)
	}
	for _, do := range c.changes {
		do(&conf)
	}
	ok, err := e.Agent.Operator().SetAutopilotConfig(e.Ctx, conf)
	if err != nil {
		return e.Errorf("Error setting Autopilot configuration: %v", err)
	}
	if !ok {
		return e.Errorf("Configuration could not be atomically updated, please try again")
	}
	e.Printf("Configuration updated!")
	return 0
}

type autopilotState struct{}

func (c *autopilotState) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.Format.Allowed = nil // releases take any other value as pretty
}

func (c *autopilotState) Run(e *cli.Env, _ []string) int {
	if e.WantsJSON() {
		state, err := e.Agent.Operator().AutopilotStateJSON(e.Ctx)
		if err != nil {
			return e.Errorf("Error querying Autopilot state: %v", err)
		}
		e.Result(state)
		return 0
	}
	state, err := e.Agent.Operator().AutopilotState(e.Ctx)
	if err != nil {
		return e.Errorf("Error querying Autopilot state: %v", err)
	}
	e.Printf("Healthy:           %v\nFailure Tolerance: %d\nLeader:            %s", state.Healthy, state.FailureTolerance, state.Leader)
	rows := [][]string{{"ID", "Name", "Address", "Version", "Status", "Healthy", "Last Contact", "Last Term", "Last Index"}}
	for _, id := range slices.Sorted(maps.Keys(state.Servers)) {
		s := state.Servers[id]
		rows = append(rows, []string{
			id, s.Name, s.Address, s.Version, s.Status, fmt.Sprint(s.Healthy), s.LastContact.String(), fmt.Sprint(s.LastTerm), fmt.Sprint(s.LastIndex),
		})
	}
	e.Printf("")
	e.Table(rows)
	for _, p := range state.Problems {
		e.Printf("\nProblem: %s", p)
	}
	return 0
}
