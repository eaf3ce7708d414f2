package inventory

import (
	"net/http"
	"slices"
	"sync"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/failover"
)

// Rules returns those by which the agent's DNS chooses among the instances of one service.
func Rules(e *cli.Env, entries []*berth.HealthEntry) (choice.Rules, error) {
	agent := e.Agent.Stale()
	agent.Warn, agent.Refused = nil, nil
	r, err := agent.Agent().Reach(e.Ctx, entries[0].Service.Name)
	if client.HasStatus(err, http.StatusNotFound) || client.HasStatus(err, http.StatusForbidden) {
		err = nil // an older agent lacks the endpoint, and an operator may block it
	}
	if len(r.Instances) > 0 && r.Instances[0].State == "" { // before 0.6.0, the report has no options
		self, _ := agent.Agent().Self(e.Ctx) // the token may lack agent:read
		r.OnlyPassing = self.DebugConfig.DNSOnlyPassing
	}
	for _, in := range r.Instances {
		passes := func(x *berth.HealthEntry) bool {
			return x.Node.Name == in.Node && x.Service.ID == in.ID && x.Status() != berth.StatusCritical
		}
		if in.State == "" && in.Status == berth.StatusCritical && slices.ContainsFunc(entries, passes) { // as 0.5.0 says it
			r.FailedHosts = append(r.FailedHosts, in.Node)
		}
	}
	return choice.Rules{OnlyPassing: r.OnlyPassing, LastKnown: r.LastKnown, Failed: choice.NewHosts(r.FailedHosts)}, err
}

// FailoverList returns those of `berth failover`.
type FailoverList func() []failover.Status

// Failovers returns a list that asks the agent once, at its first use. That takes up to 2 s, because the agent asks the
// other datacenters.
func Failovers(e *cli.Env) FailoverList {
	return sync.OnceValue(func() []failover.Status {
		quiet := e.Agent.Stale()
		quiet.Warn = nil
		all, _ := quiet.Failover().List(e.Ctx) // an older agent has none
		return all
	})
}
