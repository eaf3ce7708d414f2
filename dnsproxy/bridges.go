package dnsproxy

import (
	"context"
	"net/netip"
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

// sharedLink returns the subnet of the agent's own container that a client is in, or "". Without an engine, that is all
// that tells a member of an overlay network.
func (s *Server) sharedLink(client netip.Addr) string {
	for _, link := range s.ownLinks {
		if link.Contains(client.Unmap()) {
			return link.text
		}
	}
	return ""
}

// ownLink is one of Config.Links. Its text is made once, because a cached response must not allocate.
type ownLink struct {
	netip.Prefix
	text string
}
