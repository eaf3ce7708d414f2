package bridgeprobe

import (
	"context"
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/sockets"
)

// bridge is the host's side of a Docker network.
type bridge struct {
	name     string       // of the interface
	label    string       // for the user
	gateway  netip.Prefix // the host's address
	gateway6 netip.Prefix // zero if the network has no IPv6
	taken    []netip.Addr
	// published are the host ports of its containers. berth gives their neighbours the containers' own addresses instead.
	published []uint16
}

// probeNetwork stands in for the networks of future Compose projects. Only Docker can make one that is like them: it chooses
// the subnet, and puts the bridge into a zone of firewalld.
const probeNetwork = "berth-probe"

// changeProbeNetwork runs to its end also after Ctrl-C, so that the network is not left behind.
func changeProbeNetwork(h *hostdns.Host, verb string) error {
	_, err := h.Runner().Run(context.Background(), "", "docker", probe.LocalEngine, "network", verb, probeNetwork)
	return err
}

// listBridges returns those whose containers query the host. With future they include a user-defined network, which may be a
// temporary one that cleanup removes. createErr says why there is none.
func listBridges(ctx context.Context, h *hostdns.Host, future bool) (list []bridge, cleanup func(), createErr error) {
	networks := bridgeNetworks(ctx, h)
	if future && len(networks) > 0 && !slices.ContainsFunc(networks, probe.Network.HasDefaultBridgeName) {
		createErr = changeProbeNetwork(h, "create")
		networks = bridgeNetworks(context.WithoutCancel(ctx), h)
	}
	cleanup = func() {}
	var running []probe.Container
	_ = probe.Inspect(ctx, h, "container", "-q", &running, probe.LocalEngine) // no engine: no containers
	for _, n := range networks {
		b := bridge{name: n.BridgeName(h), label: n.Name, published: n.PublishedPorts(running)}
		switch n.Name {
		case "bridge":
			b.label = b.name
		case probeNetwork: // also one that a killed run has left
			b.label = "new networks"
			cleanup = func() { _ = changeProbeNetwork(h, "rm") }
		}
		for _, c := range n.Containers {
			b.taken = append(b.taken, c.IPv4Address.Addr())
		}
		list = append(list, b)
	}
	if list == nil { // dockerd is stopped, or the docker command is missing
		list = []bridge{{name: "docker0", label: "docker0"}}
	}
	for i := range list {
		list[i].gateway = sockets.FirstIPv4(list[i].name)
		for _, p := range sockets.InterfacePrefixes(list[i].name) {
			if p.Addr().Is6() && p.Addr().IsGlobalUnicast() {
				list[i].gateway6 = p
			}
		}
	}
	return slices.DeleteFunc(list, func(b bridge) bool { return !b.gateway.IsValid() }), cleanup, createErr
}

func bridgeNetworks(ctx context.Context, h *hostdns.Host) (networks []probe.Network) {
	_ = probe.Inspect(ctx, h, "network", "-q", &networks, probe.LocalEngine) // no engine: no networks
	slices.SortFunc(networks, func(a, b probe.Network) int { return strings.Compare(b.BridgeName(h), a.BridgeName(h)) })
	return slices.DeleteFunc(networks, func(n probe.Network) bool { return n.Driver != "bridge" || n.Internal || n.IsIPv6Only() })
}

// freeAddr returns the highest free address of the subnet. Docker assigns the lowest.
func (b bridge) freeAddr() (_ netip.Addr, ok bool) {
	base := b.gateway.Masked().Addr()
	broadcast := base.As4()
	binary.BigEndian.PutUint32(broadcast[:], binary.BigEndian.Uint32(broadcast[:])|^uint32(0)>>b.gateway.Bits())
	for ip := netip.AddrFrom4(broadcast).Prev(); base.Less(ip); ip = ip.Prev() {
		if ip != b.gateway.Addr() && !slices.Contains(b.taken, ip) {
			return ip, true
		}
	}
	return netip.Addr{}, false
}

// gatewayFor returns the gateway in the family of ip.
func (b bridge) gatewayFor(ip netip.Addr) netip.Prefix {
	if ip.Is6() {
		return b.gateway6
	}
	return b.gateway
}
