package netaddr

import "net/netip"

// Shared is the address space of RFC 6598, which Tailscale, other VPNs and some clouds use.
var Shared = netip.MustParsePrefix("100.64.0.0/10")

// IsPrivate reports whether ip is in a range that the Internet does not route. Unlike netip's method, it includes Shared.
func IsPrivate(ip netip.Addr) bool { return ip.IsPrivate() || Shared.Contains(ip.Unmap()) }

// IsPublic reports whether the Internet can reach ip.
func IsPublic(ip netip.Addr) bool { return ip.IsGlobalUnicast() && !IsPrivate(ip) }
