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

// crashes returns the first few open crashes of the name's containers and services. Between two crashes a container looks
// as if it were starting, or even healthy. After the last one, nothing else may know its services.
func (m *nameMatch) crashes() []problems.Problem {
	ctx, cancel := context.WithTimeout(m.e.Ctx, time.Second)
	defer cancel()
	agent := m.e.Agent.In(m.datacenter)
	agent.Warn, agent.Refused = nil, nil
	all, _, _ := agent.Health().Problems(ctx) // the rest is worth showing without them
	all = slices.DeleteFunc(all, func(p problems.Problem) bool {
		its := func(r located) bool { return r.Name == p.Container && cmp.Or(r.node, m.node) == p.Node }
		meant := func(name string) bool { return strings.EqualFold(name, m.name) || slices.Contains(m.explained, name) }
		related := meant(p.Service) || slices.ContainsFunc(p.Down, meant) || slices.ContainsFunc(m.containers, its)
		return p.Kind != problems.KindCrash || !related
	})
	return all[:min(len(all), few)]
}

func printCrashes(e *cli.Env, section func(), crashes []problems.Problem) {
	for _, p := range crashes {
		section()
		field(e, "Crashed", crashText(p))
	}
}

func crashText(p problems.Problem) string {
	return fmt.Sprintf("%s on %s: %s. See `docker logs %s` there.", p.Container, p.Node, p.Why, plain.Operand(p.Container))
}
