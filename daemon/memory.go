package daemon

import (
	"context"
	"runtime/debug"
	"time"
)

// startLasts is the time after which an agent has done what it does only at its start.
const startLasts = 20 * time.Second

// returnMemory gives memory back that only the start has needed.
func returnMemory(ctx context.Context) error {
	// A stop does not wait for it: it cannot be interrupted, and takes seconds on a busy host.
	defer time.AfterFunc(startLasts, debug.FreeOSMemory).Stop()
	<-ctx.Done()
	return nil
}
