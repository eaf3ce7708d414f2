package explaincmd

import (
	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/problems"
	"berth/internal/serviceurl"
)

// explanation is the JSON of `berth explain`, with or without an argument.
type explanation struct {
	Containers []explainedContainer
	Services   []explainedService
	Host       *hostTrace         `json:",omitempty"`
	DNS        *berth.Resolution  `json:",omitempty"` // of the argument, if DNS was asked
	Crashes    []problems.Problem `json:",omitempty"`
}

type explainedContainer struct {
	Node string // "" if only the agent's own host could be asked
	berth.ContainerReport
}

// explainedService has the agent's advice, or else NoAdvice and Registered.
type explainedService struct {
	Service string
	*serviceurl.Report
	Connections []connection `json:",omitempty"`
	urlVerdict

	NoAdvice   string               `json:",omitempty"`
	Registered []*berth.HealthEntry `json:",omitempty"`
}

// connection is the outcome of this command's attempt to reach an instance.
type connection struct {
	ID, Node, Address, Result string
	Cause                     string `json:",omitempty"`
}

// urlVerdict says how the programs of this host can call a service.
type urlVerdict struct {
	URL, NoURL string `json:",omitempty"`
}

func newExplanation(containers []located, services []explainedService) explanation {
	x := explanation{Containers: []explainedContainer{}, Services: cli.OrEmpty(services)}
	for _, r := range containers {
		r.Ports = cli.OrEmpty(r.Ports)
		x.Containers = append(x.Containers, explainedContainer{r.node, r.ContainerReport})
	}
	return x
}

func connections(r *serviceurl.Report, probes [][]probe) (all []connection) {
	for i, in := range r.Instances {
		for j, route := range in.Routes {
			all = append(all, connection{in.ID, in.Node, route.Address, probes[i][j].result, probes[i][j].cause})
		}
	}
	return all
}
