package engine

import (
	"slices"
	"strings"
	"time"

	"berth/registrator/labels"
)

// Container is a container as an inspect shows it.
type Container struct {
	labels.Container
	State       State
	stopSignal  string
	stopTimeout int // seconds; 0: not set; below 0: no limit
	java        bool
	Created     time.Time
	Restarts    int // by its restart policy, since it was last started by hand
	AutoRemove  bool
	Stamps      Stamps
	PodID       string // ID of the Podman pod whose network it has

	Aliases, Links []string // the names that Docker answers for it, and those that its links give to others
	DNS, DNSSearch []string // its own, not the engine's

	ScansStopped     bool // see proxylabels.ScansStopped
	HasRestartPolicy bool
	serviceLate      bool // the request for the task's service timed out, or got a server error

	StartPeriod   time.Duration // of its HEALTHCHECK
	ProbeInterval time.Duration // likewise
	ProbesFail    bool          // enough of its last probes have failed to make a healthy container unhealthy
}

// Stamps are by the engine's wall clock, so they give neither an order nor an age. See Clock.Convert.
type Stamps struct {
	Created, Started, Finished time.Time
	failing                    time.Time // the first of the probes that ProbesFail counts
}

// State is what `docker inspect` shows under that name. Its times are by the monotonic clock.
type State struct {
	Status                            string
	Running, Paused, Restarting, Dead bool
	ExitCode, PID                     int
	OOMKilled                         bool
	StartError                        string // why the last start has failed
	Started, Finished                 time.Time
	Health                            string // "", starting, healthy, unhealthy
	HealthOutput                      string
}

// Up reports whether the container runs. The engine also sets Running while it waits before a restart.
func (s *State) Up() bool { return s.Running && !s.Restarting && !s.Dead }

// Text is the state as the docker command shows it.
func (s *State) Text() string {
	if s.Status != "" {
		return s.Status
	}
	switch {
	case s.Restarting:
		return "restarting"
	case s.Paused:
		return "paused"
	case s.Running:
		return "running"
	case s.Dead:
		return "dead"
	}
	return "exited"
}

// LacksPorts reports whether a port that is to be published has no binding.
func (c *Container) LacksPorts() bool {
	if c.awaitsService() {
		return true
	}
	if c.Mode == "host" || c.Mode == "none" || strings.HasPrefix(c.Mode, "container:") {
		return false
	}
	if slices.ContainsFunc(c.Networks, labels.Network.Direct) {
		return false // such networks bind no host ports
	}
	for p, want := range c.Wanted {
		if len(want) > 0 && len(c.Ports[p]) == 0 {
			return true
		}
	}
	return false
}

// DependsOn reports whether the container is in the network, or a task of the Swarm service, that has this ID.
func (c *Container) DependsOn(id string) bool {
	return c.Labels[swarmServiceID] == id ||
		slices.ContainsFunc(c.Networks, func(n labels.Network) bool { return n.ID == id || n.Name == id })
}
