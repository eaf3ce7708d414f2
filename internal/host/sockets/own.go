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

// Prefixes converts the result of net.InterfaceAddrs or Interface.Addrs. After an error, as for an
// interface that has just been removed, there are none.
func Prefixes(addrs []net.Addr, _ error) (list []netip.Prefix) {
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			list = append(list, p)
		}
	}
	return list
}

// Addrs is Prefixes without the prefix lengths.
func Addrs(addrs []net.Addr, err error) (list []netip.Addr) {
	for _, p := range Prefixes(addrs, err) {
		list = append(list, p.Addr())
	}
	return list
}

// InterfacePrefixes returns the addresses of the named interface, or none if it does not exist.
func InterfacePrefixes(name string) []netip.Prefix {
	iface, err := net.InterfaceByName(name)
	if err != nil {
		return nil
	}
	return Prefixes(iface.Addrs())
}

// FirstIPv4 returns the first IPv4 address of the named interface, or the zero prefix.
func FirstIPv4(name string) netip.Prefix {
	for _, p := range InterfacePrefixes(name) {
		if p.Addr().Is4() {
			return p
		}
	}
	return netip.Prefix{}
}

// HostAddrs are the addresses of this host.
func HostAddrs() []netip.Addr { return Addrs(net.InterfaceAddrs()) }

// IsHost tells whether ip belongs to this host.
func IsHost(ip netip.Addr) bool {
	return ip.IsLoopback() || slices.Contains(HostAddrs(), ip.Unmap())
}
