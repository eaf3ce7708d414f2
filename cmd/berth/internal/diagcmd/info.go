package diagcmd

import (
	"maps"
	"slices"

	"berth/cmd/berth/internal/cli"
)

var infoSpecs = []cli.Spec{{
	Name: "info", Synopsis: "Show this agent's status and statistics", New: cli.Showing((*cli.FlagSet).HTTP, infoCommand),
}}

func infoCommand(e *cli.Env, _ []string) int {
	self, err := e.Agent.Agent().Self(e.Ctx)
	if err != nil {
		return e.Errorf("Error querying agent: %v", err)
	}
	e.Result(self.Stats)
	for _, name := range slices.Sorted(maps.Keys(self.Stats)) {
		e.Printf("%s:", name)
		for _, k := range slices.Sorted(maps.Keys(self.Stats[name])) {
			e.Printf("\t%s = %s", k, self.Stats[name][k])
		}
	}
	return 0
}
