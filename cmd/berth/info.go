package main

import (
	"maps"
	"slices"
)

var infoSpecs = []spec{{name: "info", synopsis: "Show this agent's status and statistics", make: func() action { return new(infoCommand) }}}

type infoCommand struct{}

func (c *infoCommand) flags(f *flagSet) { f.http() }

func (c *infoCommand) run(e *env, _ []string) int {
	var self struct{ Stats map[string]map[string]string }
	if err := e.agent.Get(e.ctx, "/v1/agent/self", nil, &self); err != nil {
		return e.errorf("Error querying agent: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(self.Stats)) {
		e.printf("%s:", name)
		for _, k := range slices.Sorted(maps.Keys(self.Stats[name])) {
			e.printf("\t%s = %s", k, self.Stats[name][k])
		}
	}
	return 0
}
