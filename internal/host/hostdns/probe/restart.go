package probe

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
)

// RestartEffect says in whole sentences what a restart of dockerd does to the running containers. It names every one
// that would stay down, and is printed before the command.
func RestartEffect(ctx context.Context, h *hostdns.Host) string {
	var running []Container
	if !h.Runner().Has("docker") || Inspect(ctx, h, "container", "-q", &running, LocalEngine) != nil {
		return "Unless live-restore is on, a restart of Docker stops the containers, and those without a restart policy stay down."
	}
	if len(running) == 0 {
		return "No container is running."
	}
	// daemon.json may have a setting that dockerd has not loaded.
	live, err := h.Runner().Run(ctx, "", "docker", LocalEngine, "info", "--format", "{{.LiveRestoreEnabled}}")
	if err == nil && strings.TrimSpace(live) == "true" {
		return "live-restore is on, so containers outlive a restart of Docker, and keep their DNS server until you restart them too."
	}
	var down []string
	for _, c := range running {
		// on-failure does not start a container that has stopped cleanly.
		if policy := c.HostConfig.RestartPolicy.Name; policy != "always" && policy != "unless-stopped" {
			down = append(down, strings.TrimPrefix(c.Name, "/"))
		}
	}
	if len(down) == 0 {
		return "A restart of Docker stops the containers, and their restart policies start them all again."
	}
	slices.Sort(down)
	return "A restart of Docker stops the containers, and these stay down until you start them: " + strings.Join(down, ", ") + "."
}

// RestartStep is the paragraph that asks for a restart of dockerd. why is a sentence.
func RestartStep(ctx context.Context, h *hostdns.Host, why string) string {
	return "\nOne step is left. " + why + "\n" + RestartEffect(ctx, h) + "\n\n  " + RestartDocker(h)
}

// DockerStarted returns zero if there is no pid file. An agent in a container has the host's /run as /var/run.
func DockerStarted(h *hostdns.Host) time.Time {
	for _, name := range []string{hostdns.DockerPIDFile, "/var" + hostdns.DockerPIDFile} {
		if pid, err := os.Stat(h.Path(name)); err == nil {
			return pid.ModTime()
		}
	}
	return time.Time{}
}

// DockerPredates reports whether dockerd is known to have run since before a change. found is DockerStarted at that time,
// or nil if it was not recorded.
func DockerPredates(h *hostdns.Host, change time.Time, found *time.Time) bool {
	started := DockerStarted(h)
	if found != nil {
		return !started.IsZero() && started.Equal(*found)
	}
	return !started.IsZero() && StartedBefore(h, started, change)
}

// StartedBefore reports whether a running process is older than a change. A host without a clock boots with a date in the
// past, so the dates count only if that of the change lies within this boot.
func StartedBefore(h *hostdns.Host, started, change time.Time) bool {
	text, _ := os.ReadFile(h.Path("/proc/uptime"))
	uptime, age := math.Inf(1), time.Since(change).Seconds()
	_, _ = fmt.Sscan(string(text), &uptime) // without it, any date in the past counts
	return started.Before(change) && age >= 0 && age < uptime
}
