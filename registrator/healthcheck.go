package registrator

import (
	"strings"
	"time"

	"berth"
	"berth/internal/dockerapi"
	"berth/internal/text/redact"
	"berth/registrator/internal/engine"
)

// A dockerd that restarts with live-restore reports every HEALTHCHECK as starting until its next probe, although the
// process is the same. So within one run of a container, "starting" never replaces a result.

// The statuses of a HEALTHCHECK.
const (
	healthStarting = "starting"
	healthy        = "healthy"
	unhealthy      = "unhealthy"
)

const (
	healthOutputBytes = 4096
	healthPoll        = 5 * time.Second
)

// health is the last status of a container's HEALTHCHECK, also in docker.json. The output changes only with the status,
// so that not every probe is a change of the catalog.
type health struct {
	Started string // the run that it belongs to
	Status  string // "", starting, healthy or unhealthy
	Output  string `json:",omitempty"`
	Stalled bool   `json:",omitempty"` // it was healthy until its probes timed out
}

// updateHealth takes the status from an inspect of the running container.
func (rec *record) updateHealth(c *engine.Container, now time.Time) {
	if rec.health.Started != c.Started {
		rec.health = health{}
	}
	last, status := rec.health.Status, c.State.Health
	if status == healthStarting && last != "" {
		status = last
		// In the start period Docker does not count the failures of a starting container, and so sends no event.
		if last == healthy && c.ProbesFail {
			status = unhealthy
		} else if last == healthy && now.Sub(c.State.Started) < c.StartPeriod {
			rec.retryAt = earliest(rec.retryAt, now.Add(healthPoll))
		}
	}
	if status == last {
		return
	}
	output := redact.CheckOutput(c.State.HealthOutput)
	output = output[:min(len(output), healthOutputBytes)]
	stalled := last == healthy && strings.HasPrefix(output, dockerapi.HealthTimeout)
	rec.health = health{Started: c.Started, Status: status, Output: output, Stalled: stalled}
}

// result is the status and output of the docker check. starting is the status while the HEALTHCHECK has no result.
func (h health) result(starting string) (status, output string) {
	if h.Status == healthStarting {
		return starting, h.Status
	}
	status, output = berth.StatusCritical, h.Status
	if h.Status == healthy {
		status = berth.StatusPassing
	}
	if h.Output != "" {
		output += ": " + h.Output
	}
	return status, output
}
