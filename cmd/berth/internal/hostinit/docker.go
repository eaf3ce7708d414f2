package hostinit

import (
	"context"
	"errors"
)

// RestartUnusedDocker restarts an engine that has no container, so that nothing can be disturbed.
// Stopped containers count: a restart starts those with a restart policy.
func RestartUnusedDocker(ctx context.Context) error {
	containers, err := command(ctx, "docker", "--host", "unix:///var/run/docker.sock", "ps", "-aq")
	if err != nil {
		return err
	}
	if containers != "" {
		return errors.New("Docker has containers")
	}
	if _, err := command(ctx, "systemctl", "is-active", "docker.service"); err != nil {
		return err
	}
	_, err = command(ctx, "systemctl", "restart", "docker.service")
	return err
}
