package socket

import (
	"net/netip"

	"berth/internal/host/sockets"
)

// HostAddrs returns the addresses of this host.
//
// Deprecated: use [HostNets].
func HostAddrs() []netip.Addr { return sockets.HostAddrs() }

// IsHost reports whether ip belongs to this host.
//
// Deprecated: use [HostNets].
func IsHost(ip netip.Addr) bool { return sockets.IsHost(ip) }
