package labels

import (
	"net/netip"
	"slices"
)

const rootlessDetail = "the engine is rootless, so its containers' addresses exist only inside its own network " +
	"namespace, and berth is not in a network of this container"

// slirpAddress is the address that slirp4netns and RootlessKit give to the network namespace of a rootless engine.
var slirpAddress = netip.AddrFrom4([4]byte{10, 0, 2, 100})

// inNetwork reports whether berth's own container is in n.
func (h *Host) inNetwork(n Network) bool {
	return h.Self != nil && slices.ContainsFunc(h.Self.Networks, func(own Network) bool { return own.Name == n.Name })
}

// bridged reports whether berth runs in a container that has a network namespace of its own.
func (h *Host) bridged() bool { return h.Self != nil && h.Self.kind() != "host" }

// dropOwnAddresses forgets addresses of the host that are really those of berth's container: no port is published
// there. It returns one of them, or the zero address.
func (h *Host) dropOwnAddresses(remoteAgent bool) (dropped netip.Addr) {
	if h.Self == nil {
		return dropped
	}
	for _, ip := range []*netip.Addr{&h.IPv6, &h.IPv4} {
		own := h.Self.networkAt(*ip) != nil || slices.Contains(h.Self.GatewayBridge, *ip) ||
			h.Rootless && *ip == slirpAddress ||
			remoteAgent && h.bridged() && ip.IsLoopback() // what is left without a default route
		if own {
			dropped, *ip = *ip, netip.Addr{}
		}
	}
	return dropped
}

// noHostAddress returns why the host has no address to register. detail is for a host that really has none.
func (l *locator) noHostAddress(detail string) (string, string) {
	if !l.selfAddress.IsValid() || l.host.IPv4.IsValid() || l.host.IPv6.IsValid() {
		return reasonNoAddress, detail
	}
	return ReasonHostUnknown, l.hostUnknown()
}

func (l *locator) hostUnknown() string {
	option := "-advertise, or registrator.ip (-docker-ip, or -ip of berth registrator)"
	if l.opts.RemoteAgent {
		option = "-ip"
	}
	return "berth runs in a container, whose address " + l.selfAddress.String() +
		" does not have the host's ports; give it the host's address with " + option
}

// besideAgent returns p in a network that the container shares with an agent that does not know its host's address.
// Such an agent serves that network, so its clients reach the container there.
func (l *locator) besideAgent(p Port) []target {
	if l.opts.RemoteAgent {
		return nil
	}
	ts, _, _ := l.inNetwork(p, l.sharedNetworks())
	if len(ts) > 0 {
		l.keys.hint("registered with its own address in the agent's network: " + l.hostUnknown())
	}
	return ts
}

// sharedNetworks are the container's networks in which berth's own container is, too.
func (l *locator) sharedNetworks() []Network {
	return slices.DeleteFunc(slices.Clone(l.net.Networks), func(n Network) bool { return !l.host.inNetwork(n) })
}

// realHostNetwork reports whether host networking of a rootless engine is the host's, and not the engine's namespace.
// Docker's default can be turned off, which berth sees if it runs in that namespace.
func (h *Host) realHostNetwork() bool {
	return h.Podman || h.Detached && (h.Has == nil || !h.Has(slirpAddress))
}

// outsideRootless reports whether berth is outside the network namespace of a rootless engine.
func (h *Host) outsideRootless() bool {
	return h.Rootless && !(h.Self != nil && h.Self.kind() == "host" && !h.realHostNetwork())
}

// ownNetworks are the networks whose addresses may be registered.
func (l *locator) ownNetworks() []Network {
	if l.host.outsideRootless() {
		return l.sharedNetworks()
	}
	return l.net.Networks
}

// cutOffByRootless reports whether the container has no address that berth's clients reach, because of its engine.
func (l *locator) cutOffByRootless() bool {
	return l.net.kind() == "rootless" || l.host.outsideRootless() && len(l.sharedNetworks()) == 0
}

// hiddenByRootless reports whether want names a network of the container that is not among ownNetworks.
func (l *locator) hiddenByRootless(want string) bool {
	_, has := pickNetwork(l.net.Networks, want)
	_, usable := pickNetwork(l.ownNetworks(), want)
	return has && !usable
}
