package registrator

import (
	"slices"
	"strings"
	"time"

	"berth/registrator/labels"
)

// inspected is a container as an inspect shows it. It is not changed after Clock.Convert.
type inspected struct {
	labels.Container
	state       containerState
	stopSignal  string
	stopTimeout int // seconds; 0: not set; below 0: no limit
	java        bool
	created     time.Time
	restarts    int // by its restart policy, since it was last started by hand
	autoRemove  bool
	stamps      stamps
	pod         string // ID of the Podman pod whose network it has

	aliases, links []string // see dockerNames
	dns, dnsSearch []string // its own, not the engine's

	hasRestartPolicy bool
	serviceLate      bool // the request for the task's service timed out, or got a server error

	startPeriod   time.Duration // of its HEALTHCHECK
	probeInterval time.Duration // likewise
	probesFail    bool          // enough of its last probes have failed to make a healthy container unhealthy
}

// stamps are by the engine's wall clock, so they give neither an order nor an age. See Clock.Convert.
type stamps struct {
	created, started, finished time.Time
	failing                    time.Time // the first of the probes that probesFail counts
}

type containerState struct {
	status                            string
	running, paused, restarting, dead bool
	exitCode, pid                     int
	oomKilled                         bool
	startError                        string // why the last start has failed
	started, finished                 time.Time
	health                            string // "", none, starting, healthy, unhealthy
	healthOutput                      string
}

// up reports whether the container runs. The engine also sets Running while it waits before a restart.
func (s *containerState) up() bool { return s.running && !s.restarting && !s.dead }

// text is the state as the docker command shows it.
func (s *containerState) text() string {
	if s.status != "" {
		return s.status
	}
	switch {
	case s.restarting:
		return "restarting"
	case s.paused:
		return "paused"
	case s.running:
		return "running"
	case s.dead:
		return "dead"
	}
	return "exited"
}

// lacksPorts reports whether a port that is to be published has no binding.
func (c *inspected) lacksPorts() bool {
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
func (c *inspected) DependsOn(id string) bool {
	return c.Labels[swarmServiceID] == id ||
		slices.ContainsFunc(c.Networks, func(n labels.Network) bool { return n.ID == id || n.Name == id })
}
