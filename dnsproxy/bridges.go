package dnsproxy

import (
	"context"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/sockets"
)

// The pause between two listings of the interfaces is a multiple of what a listing takes. That bounds
// the cost while many containers start, yet a new network is known before its first query.
const (
	bridgesPauseFactor = 20
	bridgesPause       = 500 * time.Millisecond // at most
)

// followBridges keeps the default of allow_from current until ctx ends. At boot the agent starts
// before Docker has made its bridges, and a bridge's range need not be a private one.
func (s *Server) followBridges(ctx context.Context) error {
	changed := sockets.Changes(ctx)
	for {
		began, pause := time.Now(), bridgesPause
		s.reload.Lock()
		s.setAccess(s.config.Load())
		s.reload.Unlock()
		if changed != nil { // else the kernel reports no changes, and this loop polls
			pause = min(pause, bridgesPauseFactor*time.Since(began))
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
		if backoff.Sleep(ctx, pause) != nil {
			return nil
		}
	}
}
