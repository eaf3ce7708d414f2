package dnsproxy

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"berth/internal/backoff"
	"berth/internal/sockets"
)

// bridgesPause bounds how often the interfaces are listed while many containers start.
const bridgesPause = 500 * time.Millisecond

// followBridges keeps the default of allow_from current until ctx ends. At boot the agent starts
// before Docker has made its bridges, and a bridge's range need not be a private one.
func (s *Server) followBridges(ctx context.Context) error {
	changed := sockets.Changes(ctx)
	for {
		s.refreshAllowed()
		if changed != nil { // else the kernel reports no changes, and this loop polls
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
		if backoff.Sleep(ctx, bridgesPause) != nil {
			return nil
		}
	}
}

func (s *Server) refreshAllowed() {
	s.reload.Lock()
	defer s.reload.Unlock()
	if s.config.Load().Access.Allow != nil {
		return
	}
	// New settings invalidate cached responses, so a container's link-local address is no change.
	next, nets := *s.zones.set.Load(), localNets()
	if public := publicNets(nets); !slices.Equal(public, next.publicNets) {
		next.access.Allow, next.publicNets = nets, public
		s.zones.set.Store(&next)
	}
}

// publicNets returns those of nets that are neither private nor link-local.
func publicNets(nets []netip.Prefix) []netip.Prefix {
	return slices.DeleteFunc(slices.Clone(nets), func(p netip.Prefix) bool {
		return isLocal(p.Addr())
	})
}
