package record

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/hostdns"
)

// Lock keeps the watcher and the commands from changing an installation at the same time. It waits until ctx ends.
// unlock may be called twice.
func Lock(ctx context.Context, h *hostdns.Host) (unlock func(), err error) {
	f, err := os.OpenFile(h.Path(hostdns.CopyDir+"/lock"), os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil { // there is no installation, or this user cannot change it
		return func() {}, nil
	}
	unlock = func() { _ = f.Close() }
	for errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK) {
		if err := backoff.Sleep(ctx, 20*time.Millisecond); err != nil {
			unlock()
			return nil, fmt.Errorf("wait for another change of this host's resolver: %w", err)
		}
	}
	return unlock, nil
}
