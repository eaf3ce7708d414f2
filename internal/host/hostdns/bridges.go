package hostdns

import (
	"cmp"
	"context"
	"encoding/binary"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"berth/internal/host/sockets"
)

// bridge is the host's side of a Docker network.
type bridge struct {
	name    string       // of the interface
	label   string       // for the user
	gateway netip.Prefix // the host's address
	taken   []netip.Addr
	// published are the host ports of its containers. berth gives their neighbours the containers' own addresses instead.
	published []uint16
}

// probeNetwork stands in for the networks of future Compose projects. Only Docker can make one that is like them: it chooses
// the subnet, and puts the bridge into a zone of firewalld.
const probeNetwork = "berth-probe"

// localEngine overrides DOCKER_HOST and the context, which may name another host's engine.
const localEngine = "--host=unix:///var/run/docker.sock"

// changeProbeNetwork runs to its end also after Ctrl-C, so that the network is not left behind.
func (h *Host) changeProbeNetwork(verb string) error {
	_, err := h.runner().Run(context.Background(), "", "docker", localEngine, "network", verb, probeNetwork)
	return err
}

// bridges returns those whose containers query the host. With future they include a user-defined network, which may be a
// temporary one that cleanup removes. createErr says why there is none.
func (h *Host) bridges(ctx context.Context, future bool) (list []bridge, cleanup func(), createErr error) {
	networks := h.bridgeNetworks(ctx)
	if future && len(networks) > 0 && !slices.ContainsFunc(networks, network.hasDefaultBridgeName) {
		createErr = h.changeProbeNetwork("create")
		networks = h.bridgeNetworks(context.WithoutCancel(ctx))
	}
	cleanup = func() {}
	var running []container
	_ = h.inspect(ctx, "container", "-q", &running, localEngine) // no engine: no containers
	for _, n := range networks {
		b := bridge{name: n.bridgeName(), label: n.Name, published: n.publishedPorts(running)}
		switch n.Name {
		case "bridge":
			b.label = b.name
		case probeNetwork: // also one that a killed run has left
			b.label = "new networks"
			cleanup = func() { _ = h.changeProbeNetwork("rm") }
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
	}
	return slices.DeleteFunc(list, func(b bridge) bool { return !b.gateway.IsValid() }), cleanup, createErr
}

func (h *Host) bridgeNetworks(ctx context.Context) (networks []network) {
	_ = h.inspect(ctx, "network", "-q", &networks, localEngine) // no engine: no networks
	slices.SortFunc(networks, func(a, b network) int { return strings.Compare(b.bridgeName(), a.bridgeName()) })
	return slices.DeleteFunc(networks, func(n network) bool { return n.Driver != "bridge" || n.Internal })
}

func (n network) publishedPorts(running []container) (ports []uint16) {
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

func (n network) hasDefaultBridgeName() bool { return n.Options[bridgeNameOption] == "" }

func (n network) bridgeName() string {
	return cmp.Or(n.Options[bridgeNameOption], "br-"+n.ID[:min(len(n.ID), 12)])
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
