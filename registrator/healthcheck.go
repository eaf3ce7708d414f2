package registrator

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"

	"berth"
	"berth/internal/dockerapi"
)

// A dockerd that restarts with live-restore reports every HEALTHCHECK as starting until its next probe, although the
// process is the same. So within one run of a container, "starting" never replaces a result.

const (
	healthOutputBytes = 4096

	// Docker's defaults for a HEALTHCHECK, and the length of its log.
	healthInterval = 30 * time.Second
	healthRetries  = 3
	healthLogSize  = 5

	healthLogAge = 2 * time.Minute // beyond the interval
	healthPoll   = 5 * time.Second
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
func (rec *record) updateHealth(c *inspected, now time.Time) {
	if rec.health.Started != c.Started {
		rec.health = health{}
	}
	last, status := rec.health.Status, c.state.health
	if status == container.Starting {
		status = statusAfterReset(last, c.loggedHealth)
		// In the start period Docker does not count the failures of a starting container, and so sends no event.
		if status == container.Healthy && now.Sub(c.state.started) < c.startPeriod {
			rec.retryAt = earliest(rec.retryAt, now.Add(healthPoll))
		}
	}
	if status == last {
		return
	}
	output := c.state.healthOutput[:min(len(c.state.healthOutput), healthOutputBytes)]
	stalled := last == container.Healthy && strings.HasPrefix(output, dockerapi.HealthTimeout)
	rec.health = health{Started: c.Started, Status: status, Output: output, Stalled: stalled}
}

// statusAfterReset is the status of a run for which the engine reports "starting". last is what berth knew of that run,
// and logged is what its probes show. Failed probes alone are normal for a process that really starts.
func statusAfterReset(last, logged string) string {
	switch {
	case last == container.Unhealthy:
		return last
	case last == container.Healthy:
		return cmp.Or(logged, last)
	case logged == container.Healthy:
		return logged
	}
	return container.Starting
}

// readHealthcheck adds what updateHealth needs besides the engine's status.
func (c *inspected) readHealthcheck(in *container.InspectResponse, now time.Time) {
	if in.State.Health == nil {
		return
	}
	config := cmp.Or(in.Config.Healthcheck, &container.HealthConfig{})
	c.startPeriod = config.StartPeriod
	// The log outlives a restart of the container, and newer engines save it only when something else changes.
	oldest := now.Add(-cmp.Or(config.Interval, healthInterval)*healthLogSize - healthLogAge)
	failures := 0
	for _, probe := range slices.Backward(in.State.Health.Log) {
		if probe == nil || !probe.Start.After(c.state.started) || probe.Start.Before(oldest) {
			return
		}
		if probe.ExitCode == 0 {
			c.loggedHealth = container.Healthy
			return
		}
		if failures++; failures >= min(cmp.Or(config.Retries, healthRetries), healthLogSize) {
			c.loggedHealth = container.Unhealthy
			return
		}
	}
}

// result is the status and output of the docker check. starting is the status while the HEALTHCHECK has no result.
func (h health) result(starting string) (status, output string) {
	if h.Status == container.Starting {
		return starting, h.Status
	}
	status, output = berth.StatusCritical, h.Status
	if h.Status == container.Healthy {
		status = berth.StatusPassing
	}
	if h.Output != "" {
		output += ": " + h.Output
	}
	return status, output
}
