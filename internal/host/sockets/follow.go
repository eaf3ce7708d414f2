package sockets

import (
	"context"
	"time"

	"berth/internal/backoff"
)

// longestRest is also the interval at which Follow polls.
const longestRest = 500 * time.Millisecond

// Rest returns the pause after a look at the interfaces that began then. It is a multiple of what the look took, which
// bounds the cost while many containers start. Yet a new network is known before its first packet.
func Rest(began time.Time) time.Duration { return min(longestRest, 20*time.Since(began)) }

// Follow calls look now, and after each change of an interface or an address, until ctx ends.
func Follow(ctx context.Context, look func()) error {
	changed := Changes(ctx)
	for pause := longestRest; ctx.Err() == nil; {
		began := time.Now()
		look()
		if changed != nil { // else the kernel reports no changes
			pause = Rest(began)
		}
		if backoff.Sleep(ctx, pause) == nil && changed != nil {
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}
	return nil
}
