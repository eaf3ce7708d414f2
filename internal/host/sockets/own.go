package sockets

import (
	"net"
	"net/netip"
	"slices"
)

// Own recognises connections that would arrive at this process itself.
type Own struct {
	Ports []uint16 // on which this process may listen; other ports are not looked up
	// Advertised are the addresses at which others reach this process. The host may not have them: a process in a container
	// is reached through published ports.
	Advertised []netip.Addr
}

// Has tells whether a connection to addr arrives at a socket of this process. network is tcp or udp. Where the system does
// not tell who listens, it is true for all ports in Ports.
func (o Own) Has(network string, addr netip.AddrPort) bool {
	ip := addr.Addr().Unmap().WithZone("")
	switch {
	case !slices.Contains(o.Ports, addr.Port()):
		return false
	case ip.IsUnspecified() || IsHost(ip):
	case slices.ContainsFunc(o.Advertised, func(a netip.Addr) bool { return a.Unmap() == ip }):
		ip = netip.Addr{} // the connection may be forwarded to any address
	default:
		return false
	}
	list, ok := bound(network, ip, addr.Port())
	if !ok {
		return true
	}
	return len(list) > 0 && slices.ContainsFunc(openFiles("/proc/self"), func(link string) bool {
		return slices.ContainsFunc(list, func(s Socket) bool { return s.link == link })
	})
}

// HostAddrs are the addresses of this host.
func HostAddrs() []netip.Addr {
	list, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	var out []netip.Addr
	for _, a := range list {
		if n, ok := a.(*net.IPNet); ok {
			if ip, ok := netip.AddrFromSlice(n.IP); ok {
				out = append(out, ip.Unmap())
			}
		}
	}
	return out
}

// IsHost tells whether ip belongs to this host.
func IsHost(ip netip.Addr) bool {
	return ip.IsLoopback() || slices.Contains(HostAddrs(), ip.Unmap())
}
