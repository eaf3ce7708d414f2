package dnsproxy

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"berth"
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

// current returns the settings, which include the bridges. When those have changed, so may any address in an answer.
func (s *Server) current() *settings {
	set := s.zones.set.Load()
	if s.bridges == nil {
		return set
	}
	bridges := s.bridges()
	if bridges == set.Bridges {
		return set
	}
	next := *set
	next.Bridges = bridges
	s.zones.set.CompareAndSwap(set, &next) // after a reload in between, the next query does this again
	return &next
}

// isOwn reports whether ip is the host's: the one that it advertises, or one on a Docker bridge.
func (set *settings) isOwn(ip netip.Addr) bool {
	if ip = ip.Unmap(); ip == set.self {
		return true
	}
	return set.Bridges != nil && slices.ContainsFunc(set.Bridges.List, func(b berth.Bridge) bool { return b.Gateway == ip })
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

// withholdByFamily decides for each address of a dual-stack instance: IPv4 ranges often overlap where IPv6 ranges do not.
func (b *build) withholdByFamily(in *instance, s *berth.ServiceInstance) {
	v4, v6 := b.asker.Withholds(s, in.v4.String()), b.asker.Withholds(s, in.v6.String())
	switch {
	case v4 != "" && v6 == "":
		in.v4, in.way.Withheld = netip.Addr{}, ""
	case v4 == "" && v6 != "":
		in.v6, in.way.Withheld = netip.Addr{}, ""
	}
}
