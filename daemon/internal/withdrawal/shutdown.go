package withdrawal

import (
	"context"
	"os"
	"os/signal"
)

// HoldFile is the name of a file in the unit's runtime directory. If it exists at a shutdown, berth-shutdown.service sends
// SIGPWR, and keeps systemd from stopping Docker until the file is gone. systemd removes it with an agent that has died.
const HoldFile = "hold-shutdown"

// HoldShutdown keeps the HoldFile at path until a shutdown has withdrawn the instances, or ctx ends.
func (h Host) HoldShutdown(ctx context.Context, path string) {
	shutdown := make(chan os.Signal, 1)
	signal.Notify(shutdown, shutdownSignal) // before the file, which promises that the signal is heard
	defer signal.Stop(shutdown)
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		h.Log.Warn("a shutdown will not take this host's instances out of DNS first: run `berth drain` before it", "err", err)
		return
	}
	defer func() { _ = os.Remove(path) }() // else systemd does, when the agent ends
	select {
	case <-ctx.Done():
	case <-shutdown:
		h.BeforeShutdown(ctx)
	}
}
