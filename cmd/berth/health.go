package main

import (
	"net"
	"net/http"
	"strings"

	"berth"
	"berth/internal/client"
)

var healthSpecs = []spec{{
	name: "health", synopsis: "Check whether the agent works, for example in a HEALTHCHECK",
	help: "The exit status is 0 when the agent answers, has a leader, is current, agrees " +
		"with its cluster, and its Docker socket is neither denied nor a stale mount. Otherwise it is 1, " +
		"and each problem is printed with its remedy. The agent's other problems are warnings. " +
		"`berth doctor` lists the problems of services and hosts.",
	make: func() action { return new(healthCommand) },
}}

type healthCommand struct{}

func (c *healthCommand) flags(f *flagSet) {
	f.http()
	f.formats()
}

func (c *healthCommand) run(e *env, _ []string) int {
	if !e.flags.given("http-addr") {
		e.preferHealthSocket()
	}
	var health agentHealth
	if err := health.read(e); err != nil {
		health.Problems = append(health.Problems, err.Error())
	}
	health.Healthy = len(health.Problems) == 0
	health.Problems, health.Warnings = orEmpty(health.Problems), orEmpty(health.Warnings)
	e.result(health)
	for _, warning := range health.Warnings {
		e.errorf("warning: %s", warning)
	}
	for _, problem := range health.Problems {
		e.errorf("unhealthy: %s", problem)
	}
	switch {
	case !health.Healthy:
		return 1
	case health.Registrator:
		e.printf("healthy: Docker and the agent answer")
	default:
		e.printf("healthy: leader is %s", health.Leader)
	}
	return 0
}

type agentHealth struct {
	Healthy            bool
	Leader             string `json:",omitempty"`
	Problems, Warnings []string
	Registrator        bool `json:",omitempty"` // no agent has answered, and there is no leader to ask for
}

func (h *agentHealth) read(e *env) error {
	err := e.agent.Get(e.ctx, "/v1/status/health", nil, h)
	if err != nil && !client.HasStatus(err, http.StatusNotFound) { // 0.1.0 lacks the route
		return err
	}
	if len(h.Problems) > 0 || h.Registrator {
		return nil
	}
	err = e.agent.Get(e.ctx, "/v1/status/leader", nil, &h.Leader)
	if err == nil && strings.TrimSpace(h.Leader) == "" {
		return berth.ErrNoLeader
	}
	return err
}

// preferHealthSocket directs requests to the agent or registrator of this container, if one runs.
// Port 8500 may be closed, or belong to an agent in another container.
func (e *env) preferHealthSocket() {
	socket := e.image.HealthSocket()
	if socket == "" {
		return
	}
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return
	}
	conn.Close()
	e.agent = client.AtSocket(socket)
}
