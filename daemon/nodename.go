package daemon

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"time"

	"berth/internal/backoff"
	"berth/internal/dockerapi"
	"berth/internal/dropin/image"
	"berth/registrator"
)

// containerID matches the host name that Docker gives to a container.
var containerID = regexp.MustCompile(`^[0-9a-f]{12}$`)

// stableNodeName returns the name by which a registrator knows its services at an agent. In the
// images, a host name that is the container's ID would change with each new container and leave
// the services behind. Then the name comes from the engine, and the function waits for that.
func stableNodeName(ctx context.Context, cfg registrator.Config, log *slog.Logger) string {
	hostname, _ := os.Hostname()
	if image.Detect(nil) == nil || cfg.Node != hostname || !containerID.MatchString(hostname) {
		return cfg.Node
	}
	pause := backoff.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	for first := true; ; first = false {
		name, err := engineName(ctx, cfg)
		switch {
		case err == nil && name == "":
			log.Warn("the engine does not tell its name, so services stay behind when this " +
				"container is replaced: set `hostname:` or BERTH_NODE_NAME")
			return cfg.Node
		case err == nil:
			log.Info("service IDs begin with the name of the engine", "name", name)
			return name
		case first && ctx.Err() == nil:
			log.Warn("docker is not connected, trying again for ever", "err", err,
				"remedy", "mount "+dockerapi.SocketMount+", and run as root or in the socket's group")
		}
		if pause.Wait(ctx) != nil {
			return cfg.Node
		}
	}
}

// engineName returns the name of the engine's host, or "" if a socket proxy hides it. A hash of
// the engine's ID is appended, because hosts with one name would remove each other's services.
func engineName(ctx context.Context, cfg registrator.Config) (string, error) {
	engine, err := registrator.Clients(cfg)()
	if err != nil {
		return "", err
	}
	defer engine.Close()
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if _, err := engine.Ping(ctx); err != nil {
		return "", err
	}
	info, err := dockerapi.Info(ctx, engine)
	if err != nil || info.Name == "" {
		return "", ctx.Err()
	}
	again, err := engine.Info(ctx)
	if err != nil {
		return "", err
	}
	if again.ID != info.ID { // Podman makes one up for each request
		return info.Name, nil
	}
	return fmt.Sprintf("%s-%.3x", info.Name, sha256.Sum256([]byte(info.ID))), nil
}
