package explaincmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

// causes returns the first few open problems of these kinds that concern the name. The catalog does not show them: between two
// crashes a container looks as if it were starting, and after the last one, or a host's reaping, its services are gone.
func (m *nameMatch) causes(kinds ...problems.Kind) []problems.Problem {
	ctx, cancel := context.WithTimeout(m.e.Ctx, time.Second)
	defer cancel()
	agent := m.e.Agent.In(m.datacenter)
	agent.Warn, agent.Refused = nil, nil
	all, _, _ := agent.Health().Problems(ctx) // the rest is worth showing without them
	all = slices.DeleteFunc(all, func(p problems.Problem) bool {
		its := func(r located) bool { return r.Name == p.Container && cmp.Or(r.node, m.node) == p.Node }
		meant := func(name string) bool { return strings.EqualFold(name, m.name) || slices.Contains(m.explained, name) }
		related := meant(p.Service) || p.Container == m.name && !m.serviceOnly ||
			slices.ContainsFunc(p.Down, meant) || slices.ContainsFunc(m.containers, its)
		return !slices.Contains(kinds, p.Kind) || !related
	})
	return all[:min(len(all), few)]
}

func printCrashes(e *cli.Env, section func(), crashes []problems.Problem) {
	for _, p := range crashes {
		section()
		field(e, "Crashed", fmt.Sprintf("%s on %s: %s. See `docker logs %s` there.", p.Container, p.Node, p.Why, plain.Operand(p.Container)))
	}
}

// whyAbsent returns a line for each problem that may keep the name out of the catalog.
func (m *nameMatch) whyAbsent() []string {
	return plain.Each(m.causes(problems.KindCrash, problems.KindHostMissing, problems.KindHostSilent), func(p problems.Problem) string {
		return plain.Line(p.What + ": " + p.Why + ". `berth doctor` has the remedy.")
	})
}
