package probe

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"berth/internal/host/hostdns"
)

// Network is what `docker network inspect` shows.
type Network struct {
	ID, Name, Driver string
	Internal         bool
	EnableIPv4       *bool // nil before Docker 28, where every network has IPv4
	IPAM             struct{ Config []struct{ Subnet string } }
	Options          map[string]string
	Containers       map[string]struct{ IPv4Address netip.Prefix }
}

func (n Network) external() bool { return !n.Internal && n.Driver != "null" }

// BypassesHost reports whether the network's traffic goes straight to the LAN, never to docker0.
func (n Network) BypassesHost() bool {
	return !n.Internal && (n.Driver == "macvlan" || n.Driver == "ipvlan")
}

// IsIPv6Only reports whether the network is a bridge that leads out by IPv6 alone.
func (n Network) IsIPv6Only() bool {
	return !n.Internal && n.Driver == "bridge" && n.EnableIPv4 != nil && !*n.EnableIPv4
}

// Attached reports whether c is on a network of the given kind.
func (e Engine) Attached(c Container, kind func(Network) bool) bool {
	return slices.ContainsFunc(e.networks, func(n Network) bool {
		_, on := c.NetworkSettings.Networks[n.Name]
		return on && kind(n)
	})
}

// LacksIPv4 reports whether all networks that lead out of c are IPv6-only.
func (e Engine) LacksIPv4(c Container) bool {
	hasIPv4 := func(n Network) bool { return n.external() && !n.IsIPv6Only() }
	return e.Attached(c, Network.IsIPv6Only) && !e.Attached(c, hasIPv4)
}

// WithoutIPv6Only returns the engine as if it had no IPv6-only network.
func (e Engine) WithoutIPv6Only() Engine {
	e.networks = slices.DeleteFunc(slices.Clone(e.networks), Network.IsIPv6Only)
	return e
}

// CutOff lists the containers that a server on this host in daemon.json leaves without DNS.
func (e Engine) CutOff() []Container {
	return slices.DeleteFunc(slices.Clone(e.Containers), func(c Container) bool {
		unreachable := e.Attached(c, Network.BypassesHost) || e.LacksIPv4(c)
		return len(c.HostConfig.DNS) > 0 || !unreachable
	})
}

// BypassWarning names the networks that cannot reach docker0, or is "".
func (e Engine) BypassWarning() string {
	var names []string
	addresses := "addresses"
	for _, n := range e.networks {
		if n.BypassesHost() {
			names = append(names, "the "+n.Driver+" network "+n.Name)
		} else if n.IsIPv6Only() {
			names, addresses = append(names, "the IPv6-only network "+n.Name), "IPv4 addresses"
		}
	}
	if names == nil {
		return ""
	}
	return "containers on " + strings.Join(names, " and ") + " cannot reach this host's " + addresses
}

func (n Network) PublishedPorts(running []Container) (ports []uint16) {
	for _, c := range running {
		if _, attached := c.NetworkSettings.Networks[n.Name]; !attached {
			continue
		}
		for _, bindings := range c.NetworkSettings.Ports {
			for _, b := range bindings {
				port, _ := strconv.ParseUint(b.HostPort, 10, 16)
				ports = append(ports, uint16(port))
			}
		}
	}
	return ports
}

const bridgeNameOption = "com.docker.network.bridge.name"

func (n Network) HasDefaultBridgeName() bool { return n.Options[bridgeNameOption] == "" }

// BridgeName returns the network's interface. Not every engine calls it br-ID: any other is found by its address.
func (n Network) BridgeName(h *hostdns.Host) string {
	if !n.HasDefaultBridgeName() {
		return n.Options[bridgeNameOption]
	}
	usual := "br-" + n.ID[:min(len(n.ID), 12)]
	if h.Exists("/sys/class/net/" + usual) {
		return usual
	}
	for _, a := range h.Addresses() {
		for _, pool := range n.IPAM.Config {
			if subnet, _ := netip.ParsePrefix(pool.Subnet); subnet.Contains(a.Addr) && h.Exists("/sys/class/net/"+a.Interface+"/bridge") {
				return a.Interface
			}
		}
	}
	return usual
}
