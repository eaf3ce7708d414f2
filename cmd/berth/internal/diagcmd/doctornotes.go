package diagcmd

import (
	"context"
	"slices"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/text/plain"
)

// printNotes prints the problems that a working cluster may have, in the lines that scripts of 0.6.0 know.
func printNotes(e *cli.Env, list []problems.Problem) {
	if !slices.ContainsFunc(list, problems.Problem.IsNote) {
		list = evaluateForOlderLeader(e, list)
	}
	var unproven []string
	for _, p := range where(list, problems.Problem.IsNote) {
		if p.Kind != problems.KindRouteUnproven {
			e.Errorf("Note: %s", plain.Line(p.Why+". "+p.Remedy))
		}
		for _, name := range p.Services {
			unproven = append(unproven, name+" on "+p.Node)
		}
	}
	if slices.Sort(unproven); len(unproven) > 0 {
		e.Errorf("Note: the proxy has not served %s. `berth explain NAME` says why.", plain.Line(problems.Names(unproven)))
	}
}

// evaluateForOlderLeader finds the notes while a server runs a release before 0.7.0, which does not list them. What the
// token may not read gives no note.
func evaluateForOlderLeader(e *cli.Env, listed []problems.Problem) []problems.Problem {
	ctx, cancel := context.WithTimeout(e.Ctx, statusTimeout)
	defer cancel()
	e.Agent.Refused = nil
	catalog := e.Agent.Stale().Catalog()
	older := client.CatalogQuery{Filter: "ServiceMeta.version matches " + client.Quote(`^0\.[0-6]\.`)}
	if servers, _ := catalog.Service(ctx, berth.ConsulServiceName, older); len(servers) == 0 {
		return nil
	}
	facts := problems.Facts{Now: time.Now(), Autopilot: new(berth.AutopilotHealth)}
	names, _ := catalog.Services(ctx, client.WithFailedProofs)
	for name := range names {
		all, _ := e.Agent.Stale().Health().Service(ctx, name, client.CatalogQuery{})
		for _, x := range all {
			facts.Nodes = append(facts.Nodes, &berth.NodeServices{Node: x.Node, Services: []*berth.ServiceInstance{x.Service}, Checks: x.Checks})
		}
	}
	listed = slices.Concat(listed, problems.Evaluate(&facts).Problems)
	if problems.HasKind(listed, problems.KindNoLeader) {
		return listed
	}
	state, _ := e.Agent.Operator().AutopilotState(ctx)
	for id, s := range state.Servers {
		facts.Autopilot.Servers = append(facts.Autopilot.Servers,
			berth.ServerHealth{ID: id, Name: s.Name, Voter: slices.Contains(state.Voters, id), Healthy: s.Healthy, StableSince: s.StableSince})
		facts.Members = append(facts.Members, berth.Member{Name: s.Name, Status: berth.MemberAlive}) // enough to count the votes
	}
	members, _ := e.Agent.Agent().Members(ctx, client.MemberQuery{})
	isLeader := func(m berth.Member) bool { return m.Tags["id"] == state.Leader }
	if state.Leader != "" && slices.ContainsFunc(members, isLeader) { // else they are those of another datacenter
		facts.Members = members
	}
	return facts.WithVotes(listed)
}
