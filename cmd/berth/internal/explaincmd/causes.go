package explaincmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
)

// causes returns the first few open problems of these kinds that concern the name. The catalog does not show them: between two
// crashes a container looks as if it were starting, and after the last one, or a host's reaping, its services are gone.
func (m *nameMatch) causes(kinds ...problems.Kind) []problems.Problem {
	if !m.askedOpen { // a leader that is slow would be slow again
		m.askedOpen = true
		m.askBriefly(func(ctx context.Context, agent *client.Client) { m.open, _, _ = agent.Health().Problems(ctx) })
	}
	all := slices.DeleteFunc(slices.Clone(m.open), func(p problems.Problem) bool { return !slices.Contains(kinds, p.Kind) || !m.concerns(p) })
	return all[:min(len(all), few)]
}

// askBriefly makes a request without whose response the rest is still worth showing.
func (m *nameMatch) askBriefly(request func(context.Context, *client.Client)) {
	ctx, cancel := context.WithTimeout(m.e.Ctx, time.Second)
	defer cancel()
	agent := m.e.Agent.In(m.datacenter)
	agent.Warn, agent.Refused = nil, nil
	request(ctx, agent)
}

// lastInstance returns a further line if a container had the service until recently. A clean stop is no problem.
func (m *nameMatch) lastInstance() string {
	var changes []berth.HistoryEntry
	m.askBriefly(func(ctx context.Context, agent *client.Client) {
		changes, _ = agent.Catalog().Changes(ctx, "24h", m.name)
	})
	for _, x := range changes {
		if x.Kind == berth.KindDeregistered && x.Container != "" && strings.EqualFold(x.Service, m.name) {
			return "\n" + plain.Line(fmt.Sprintf("The container %s on %s had this name until %s: see `docker ps -a` there, and `berth history %s`.",
				cmp.Or(x.ContainerName, x.Container), x.Node, cli.ShortTime(x.Time, time.Now()), plain.Operand(x.Service)))
		}
	}
	return ""
}

// concerns reports whether a problem is about one of the name's services or containers, or about the host of an instance.
func (m *nameMatch) concerns(p problems.Problem) bool {
	meant := func(name string) bool { return strings.EqualFold(name, m.name) || slices.Contains(m.explained, name) }
	switch {
	case meant(p.Service), slices.ContainsFunc(p.Down, meant), slices.ContainsFunc(p.Services, meant):
		return true
	case p.Container != "":
		named := !m.serviceOnly && p.Container == m.name
		return named || slices.ContainsFunc(m.containers, func(r located) bool { return m.isOf(p, r) })
	}
	onItsHost := func(x *berth.HealthEntry) bool { return x.Node.Name == p.Node }
	hasInstance := slices.ContainsFunc(m.explained, func(s string) bool { return slices.ContainsFunc(m.services[s], onItsHost) })
	hasContainer := slices.ContainsFunc(m.containers, func(r located) bool { return r.node == p.Node })
	return p.Service == "" && p.Node != "" && (hasInstance || hasContainer)
}

func (m *nameMatch) isOf(p problems.Problem, r located) bool {
	return r.Name == p.Container && cmp.Or(r.node, m.node) == p.Node
}

// accountsFor reports whether a problem says why an instance fails.
func accountsFor(p problems.Problem, in serviceurl.Instance) bool {
	if p.Container != "" {
		return p.Node == in.Node && p.Container == in.ContainerName && in.State != choice.Drained
	}
	if in.State == choice.Lost {
		return p.Node == in.Node && p.IsAbsence()
	}
	_, output, _ := strings.Cut(in.Unhealthy, ": ") // a problem has the output of only one instance's check
	return in.State == choice.Failing && strings.Contains(p.Why, ": "+output)
}

func inOneLine(p problems.Problem) string {
	why := p.Why
	if !strings.HasSuffix(why, "?") {
		why += "."
	}
	return plain.Line(p.What + ": " + why + " " + p.Remedy)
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

// startTime is how long a check may fail because its program has only just started.
const startTime = time.Minute

// sayCauses prints the problems that concern the subject of `berth wait`, each once. said has the IDs of those that it has printed.
func sayCauses(e *cli.Env, seen sighting, said map[string]bool) {
	m := nameMatch{catalogLook: seen.look}
	m.e = e // that of the look has ended
	for service, instances := range m.services {
		if len(instances) > 0 {
			m.explained = append(m.explained, service)
		}
	}
	for _, r := range m.reports {
		if slices.ContainsFunc(seen.local, func(x candidate) bool { return x.name == r.Name }) {
			own := located{r, m.node}
			m.containers, m.explained = append(m.containers, own), append(m.explained, own.services()...)
		}
	}
	for _, p := range m.causes(problems.KindMisspeltLabel, problems.KindUnregistered, problems.KindOverdue, problems.KindCrash,
		problems.KindServiceDown, problems.KindServiceDegraded, problems.KindHostSilent, problems.KindHostMissing) {
		mayBeStarting := p.Container == "" && !p.IsAbsence() && time.Since(p.Since) < startTime
		if !said[p.ID] && !mayBeStarting {
			said[p.ID] = true
			e.Errorf("Note: still waiting. %s", inOneLine(p))
		}
	}
}
