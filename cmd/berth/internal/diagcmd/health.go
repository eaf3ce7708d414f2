package diagcmd

import (
	"net"
	"net/http"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
)

var healthSpecs = []cli.Spec{{
	Name: "health", Synopsis: "Check whether the agent works, for example in a HEALTHCHECK",
	Help: "The exit status is 0 when the agent answers, has a leader, is current, agrees " +
		"with its cluster, and its Docker socket is neither denied nor a stale mount. Otherwise it is 1, " +
		"and each problem is printed with its remedy. The agent's other problems are warnings. " +
		"`berth doctor` lists the problems of services and hosts.",
	New: func() cli.Action { return new(healthCommand) },
}}

type healthCommand struct{}

func (c *healthCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
}

func (c *healthCommand) Run(e *cli.Env, _ []string) int {
	if !e.Flags.Given("http-addr") {
		preferHealthSocket(e)
	}
	var health agentHealth
	if err := health.read(e); err != nil {
		health.Problems = append(health.Problems, err.Error())
	}
	health.Healthy = len(health.Problems) == 0
	health.Problems, health.Warnings = cli.OrEmpty(health.Problems), cli.OrEmpty(health.Warnings)
	e.Result(health)
	for _, warning := range health.Warnings {
		e.Errorf("warning: %s", warning)
	}
	for _, problem := range health.Problems {
		e.Errorf("unhealthy: %s", problem)
	}
	switch {
	case !health.Healthy:
		return 1
	case health.Registrator:
		e.Printf("healthy: Docker and the agent answer")
	default:
		e.Printf("healthy: leader is %s", health.Leader)
	}
	return 0
}

type agentHealth struct {
	Healthy            bool
	Leader             string `json:",omitempty"`
	Problems, Warnings []string
	Registrator        bool `json:",omitempty"` // no agent has answered, and there is no leader to ask for
}

func (h *agentHealth) read(e *cli.Env) error {
	own, err := e.Agent.Health().Process(e.Ctx, "")
	h.Problems, h.Warnings, h.Registrator = own.Problems, own.Warnings, own.Registrator
	if err != nil && !client.HasStatus(err, http.StatusNotFound) { // 0.1.0 lacks the route
		return err
	}
	if len(h.Problems) > 0 || h.Registrator {
		return nil
	}
	h.Leader, err = e.Agent.Health().Leader(e.Ctx)
	if err == nil && strings.TrimSpace(h.Leader) == "" {
		return berth.ErrNoLeader
	}
	return err
}

// preferHealthSocket directs requests to the agent or registrator of this container, if one runs.
// Port 8500 may be closed, or belong to an agent in another container.
func preferHealthSocket(e *cli.Env) {
	socket := e.Image.HealthSocket()
	if socket == "" {
		return
	}
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return
	}
	_ = conn.Close()
	e.Agent = client.AtSocket(socket)
}
