package install

import (
	"context"

	"berth/internal/host/hostdns/probe"
	"berth/internal/host/runner"
)

// dockerIsIdle reports whether the engine has no container, so that a restart disturbs nothing. Stopped containers count,
// because a restart starts those with a restart policy.
func dockerIsIdle(ctx context.Context, r runner.Runner) bool {
	ids, err := runner.Finish(ctx, r, "docker", probe.LocalEngine, "ps", "-aq")
	return err == nil && ids == ""
}

// RestartIdleDocker restarts an engine that has no container, and reports whether it has. It leaves one alone that
// docker.service does not run, since the unit would start a second engine.
func RestartIdleDocker(ctx context.Context, r runner.Runner) bool {
	if !dockerIsIdle(ctx, r) {
		return false
	}
	if _, err := runner.Finish(ctx, r, "systemctl", "is-active", "docker.service"); err != nil {
		return false
	}
	_, err := runner.Finish(ctx, r, "systemctl", "restart", "docker.service")
	return err == nil
}
