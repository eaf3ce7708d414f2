package main

import (
	"maps"
	"slices"
)

var infoSpecs = []spec{{
	name: "info", synopsis: "Show this agent's status and statistics", make: showing((*flagSet).http, infoCommand),
}}

func infoCommand(e *env, _ []string) int {
	self, err := e.self(e.ctx)
	if err != nil {
		return e.errorf("Error querying agent: %v", err)
	}
	e.result(self.Stats)
	for _, name := range slices.Sorted(maps.Keys(self.Stats)) {
		e.printf("%s:", name)
		for _, k := range slices.Sorted(maps.Keys(self.Stats[name])) {
			e.printf("\t%s = %s", k, self.Stats[name][k])
		}
	}
	return 0
}
