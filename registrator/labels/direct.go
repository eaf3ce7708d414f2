package labels

import (
	"net/netip"
	"slices"

	"berth"
)

// Routing says how other hosts reach the containers of a network. The zero value is for a network
// about which the engine has told nothing.
type Routing struct {
	Driver       string
	Internal     bool   // cut off from other networks
	Ingress      bool   // Swarm's routing mesh
	Mode4, Mode6 string // of a bridge: its options gateway_mode_ipv4 and gateway_mode_ipv6
}

const (
	gatewayRouted      = "routed"
	gatewayUnprotected = "nat-unprotected"
	firstFiltering     = 28 // the Docker that began to drop packets routed to containers

	blockedPorts = "Docker 28 and later block unpublished ports from other hosts"
)

// Direct reports whether other hosts reach containers at their own addresses, without NAT.
func (r Routing) Direct() bool {
	return r.onLAN() || !r.Internal && (r.Mode4 == gatewayRouted || r.Mode6 == gatewayRouted)
}

func (r Routing) onLAN() bool {
	return !r.Internal && (r.Driver == "macvlan" || r.Driver == "ipvlan")
}

// gatewayMode is the mode for the family of ip.
func (r Routing) gatewayMode(ip netip.Addr) string {
	if ip.Is6() {
		return r.Mode6
	}
	return r.Mode4
}

// directNetworks returns the networks in which other hosts reach p, with only the addresses that
// they reach. There are none if the container publishes ports on the host: then those are its
// services, and further ones would change their names.
func (l *locator) directNetworks(p Port) (out []Network) {
	for _, n := range l.ownNetworks() {
		if !n.Direct() || l.keys.compat {
			continue
		}
		if !n.onLAN() {
			// Docker before 27 accepts the option, and binds host ports all the same.
			v4, v6 := firstPerFamily(l.bindings(p))
			if n.Mode4 != gatewayRouted || v4.IP.IsValid() {
				n.IPv4 = netip.Addr{}
			}
			if n.Mode6 != gatewayRouted || v6.IP.IsValid() {
				n.IPv6 = netip.Addr{}
			}
		}
		if n.IPv4.IsValid() || n.IPv6.IsValid() && (n.onLAN() || len(l.net.Wanted[p]) > 0) {
			out = append(out, n)
		}
	}
	if len(out) == 0 || l.publishesOnHost() {
		return nil
	}
	if want := l.keys.value(p, "network"); want != "" {
		if _, ok := pickNetwork(out, want); !ok {
			return nil
		}
	}
	return out
}

func (l *locator) onlyOnLAN() bool {
	all := l.net.Networks
	return len(all) > 0 && !slices.ContainsFunc(all, func(n Network) bool { return !n.onLAN() })
}

func (l *locator) publishesOnHost() bool {
	if l.onHost == nil {
		l.onHost = new(bool)
		*l.onHost = len(l.ingress()) > 0
		for p := range l.net.Ports {
			if ts, _, _ := l.published(p, l.bindings(p)); len(ts) > 0 {
				*l.onHost = true
			}
		}
	}
	return *l.onHost
}

// direct returns p at the container's own address in one of networks, in place of a host port.
func (l *locator) direct(p Port, networks []Network) ([]target, string, string) {
	if len(l.net.Wanted[p]) == 0 && p.Number > 0 {
		networks = slices.DeleteFunc(networks, func(n Network) bool { return !n.onLAN() })
		name := l.keys.find(p, "name")
		named := name != nil && !name.scope.general() || l.keys.general("ports") != ""
		switch {
		case len(networks) == 0:
			return nil, reasonNotPublished, "the network is routed, but " + blockedPorts
		case len(l.net.Wanted) > 0 && !named:
			return nil, reasonNotPublished, "-p names other ports of the container"
		}
	}
	return l.inNetwork(p, networks)
}

// notPublished says why a port without a host binding is not registered.
func (l *locator) notPublished() string {
	detail := "the port is not published on the host (-p), and address mode is " + addressPublished
	switch {
	case l.net.Disconnected(l.host.Docker):
		return "the container" + InNoNetwork
	case l.net.Task != nil:
		return "the Swarm service does not publish the port (--publish, or ports: in a stack)"
	case l.onlyInternalNetworks():
		return "Docker publishes no ports of a container whose networks are all internal"
	case l.cutOffByRootless():
		return "the port is not published on the host (-p), and the engine is rootless, so nothing else reaches it"
	case l.net != &l.c.Networking:
		return detail + "; publish it on the container or pod whose network this one shares"
	}
	for _, n := range l.net.Networks {
		if n.onLAN() {
			return detail + "; for its address in the " + n.Driver + " network, set " +
				"SERVICE_ADDRESS_MODE=internal and SERVICE_NETWORK=" + n.Name
		}
	}
	return detail
}

// hintReach says who cannot reach an instance at its registered address.
func (l *locator) hintReach(in *Instance, at Socket) {
	n := l.net.networkAt(at.IP)
	if n == nil {
		l.hintBridge(in.port, at)
		return
	}
	mode := n.gatewayMode(at.IP)
	connects := func(c *berth.CheckDefinition) bool { return c.HTTP+c.TCP+c.UDP+c.GRPC != "" }
	switch {
	case n.onLAN():
		text := "this host cannot reach or check " + n.Driver + " containers, " +
			"unless it has such an interface of its own"
		if in.Endpoint.IP == at.IP && slices.ContainsFunc(in.Definition.Checks, connects) {
			text += "; if the check fails, use a HEALTHCHECK or SERVICE_CHECK_DOCKER instead"
		} else if _, bridged := in.Definition.TaggedAddresses[berth.HostTag]; bridged {
			return
		}
		l.keys.hint(text)
	case n.Driver == "bridge" && l.host.Docker >= firstFiltering && mode != gatewayUnprotected &&
		len(l.net.Wanted[in.port]) == 0:
		l.keys.hint(blockedPorts + ": publish the port, or create the network with gateway mode " +
			gatewayUnprotected)
	}
}
