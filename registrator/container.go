package registrator

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"berth/internal/host/platform"
	"berth/registrator/labels"
)

// inspected is a container as an inspect shows it. It is not changed after convertTimes.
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

// stamps are by the engine's wall clock, so they give neither an order nor an age. See convertTimes.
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

// listed is a row of the container list.
type listed struct {
	id, name string
	state    string
	key      string // differs when something about the container has changed

	startedAfter time.Time // earliest possible start, by the engine's clock; zero: not known
}

// event is the part of an engine event that is used.
type event struct {
	kind   string // container, network, daemon
	action string
	id     string // of the actor
	attrs  map[string]string
	stamp  int64     // engine clock, nanoseconds
	at     time.Time // by the monotonic clock
	podman bool      // of Podman
}

// engineInfo is what an engine says about itself.
type engineInfo struct {
	id       string
	version  string
	api      string
	clock    time.Time // of the engine; zero: not known
	podman   bool
	rootless bool
	self     *labels.Networking // of the container in which this process runs; nil: none of this engine
}

// detachesNetwork reports whether the engine is Docker 29.5 or later on this machine. If that is rootless, it stays in
// the host's network namespace by default.
func (i engineInfo) detachesNetwork() bool {
	var major, minor int
	_, _ = fmt.Sscanf(i.version, "%d.%d", &major, &minor) // an unknown version counts as old
	return platform.Linux && !i.podman && (major > 29 || major == 29 && minor >= 5)
}

// dockerMajor is Docker's major version; 0 for Podman, or when it is not known.
func (i engineInfo) dockerMajor() int {
	if i.podman {
		return 0
	}
	first, _, _ := strings.Cut(i.version, ".")
	major, _ := strconv.Atoi(first)
	return major
}
