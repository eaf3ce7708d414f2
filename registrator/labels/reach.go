package labels

import (
	"cmp"
	"net/netip"
	"slices"
)

// How far an address is reached, the widest first.
const (
	reachHosts   = iota // from other hosts
	reachAgent          // from the network of berth's own container, for which such an agent is set up
	reachHost           // from this host and its containers
	reachMembers        // only from the network's own containers, or only from this host's processes
)

// networkReach reports how far p is reached at the container's address in n.
func (l *locator) networkReach(p Port, n Network) int {
	switch {
	case n.onLAN(), !n.Internal && n.gatewayMode(l.preferred(p, n.IPv4, n.IPv6)) == gatewayRouted:
		return reachHosts
	case l.host.inNetwork(n):
		return reachAgent
	case n.Internal || n.Overlay():
		return reachMembers
	}
	return reachHost
}

// widestNetworks returns those of networks, which is not empty, in which p is reached the farthest.
func (l *locator) widestNetworks(p Port, networks []Network) []Network {
	best := reachMembers
	for _, n := range networks {
		best = min(best, l.networkReach(p, n))
	}
	return slices.DeleteFunc(slices.Clone(networks), func(n Network) bool { return l.networkReach(p, n) > best })
}

// widestFirst sorts bindings by who reaches them.
func (l *locator) widestFirst(bound []Socket) []Socket {
	if len(bound) < 2 {
		return bound
	}
	reach := func(s Socket) int {
		switch {
		case s.IP.IsLoopback():
			return reachMembers
		case l.onBridge(s.IP):
			return reachHost
		}
		return reachHosts
	}
	return slices.SortedStableFunc(slices.Values(bound), func(a, b Socket) int {
		return cmp.Compare(reach(a), reach(b))
	})
}

// onBridge reports whether ip is the host's address on one of the engine's bridges, which other hosts have too. The
// advertise address does not count: a single host may advertise that of docker0.
func (l *locator) onBridge(ip netip.Addr) bool {
	if !ip.IsValid() || ip.IsUnspecified() || ip.IsLoopback() || ip == l.host.IPv4 || ip == l.host.IPv6 {
		return false
	}
	for _, n := range l.net.Networks {
		if ip == n.Gateway {
			return !n.Direct()
		}
	}
	if l.bridges == nil && l.host.Bridges != nil {
		l.bridges = append([]netip.Addr{}, l.host.Bridges()...)
	}
	return slices.Contains(l.bridges, ip)
}

// hintBridge warns of an instance that is registered with a binding on a bridge.
func (l *locator) hintBridge(p Port, at Socket) {
	if slices.Contains(l.net.Ports[p], at) && l.onBridge(at.IP) {
		l.keys.hint(at.IP.String() + " is the address of a Docker bridge, which only this host and its containers " +
			"reach; on other hosts it is another machine: publish the port on the host's private address")
	}
}

// networkAt returns the network in which the container has the address ip, or nil.
func (n *Networking) networkAt(ip netip.Addr) *Network {
	for i := range n.Networks {
		if in := &n.Networks[i]; ip.IsValid() && (ip == in.IPv4 || ip == in.IPv6) {
			return in
		}
	}
	return nil
}
