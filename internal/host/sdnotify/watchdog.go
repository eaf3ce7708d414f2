package sdnotify

import (
	"context"
	"os"
	"strconv"
	"time"

	"berth/internal/backoff"
)

type watchdogKey struct{}

// claimWatchdog returns the unit's WatchdogSec, or 0; see sd_watchdog_enabled(3).
func claimWatchdog() time.Duration {
	usec, _ := strconv.ParseInt(takeVariable("WATCHDOG_USEC"), 10, 64)
	if pid := takeVariable("WATCHDOG_PID"); pid != "" && pid != strconv.Itoa(os.Getpid()) {
		return 0
	}
	return time.Duration(usec) * time.Microsecond
}

// KeepAlive feeds the unit's watchdog, if Claim has found one, until ctx ends. It waits for nothing else in the process,
// so that a slow disk or a lost quorum is no reason for a restart.
func KeepAlive(ctx context.Context) {
	limit, _ := ctx.Value(watchdogKey{}).(time.Duration)
	// With ten messages in that time, a stall must take nine tenths of it.
	for limit > 0 && backoff.Sleep(ctx, limit/10) == nil {
		_ = FromContext(ctx).send("WATCHDOG=1") // the next one may arrive
	}
}
