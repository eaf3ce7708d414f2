package engine

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"

	"berth"
	"berth/registrator/labels"
)

const gatewayModeOption = "com.docker.network.bridge.gateway_mode_"

// addRouting completes the networks of c.
func (e *Client) addRouting(ctx context.Context, c *Container) error {
	for i := range c.Networks {
		n := &c.Networks[i]
		var known bool
		if n.Routing, known = e.routings.get(n.ID); known || n.ID == "" {
			continue
		}
		in, err := e.cli.NetworkInspect(ctx, n.ID, network.InspectOptions{})
		if e.transient(ctx, n.ID, err) {
			return err
		}
		if err != nil {
			continue
		}
		n.Routing = labels.Routing{Driver: in.Driver, Internal: in.Internal, Ingress: in.Ingress,
			Mode4: in.Options[gatewayModeOption+"ipv4"], Mode6: in.Options[gatewayModeOption+"ipv6"]}
		if n.ID != n.Name { // Podman 4 gives the name, which a later network may have too
			e.routings.put(n.ID, n.Routing)
		}
	}
	return nil
}

// ListBridges returns the subnets of the engine's bridge networks, by name. refused reports that another try would
// fail too, as behind a socket proxy.
func (e *Client) ListBridges(ctx context.Context) (list []berth.Bridge, refused bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	networks, err := e.cli.NetworkList(ctx, network.ListOptions{})
	slices.SortFunc(networks, func(a, b network.Summary) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range networks {
		for _, pool := range n.IPAM.Config {
			if b, ok := toBridge(pool); ok && n.Driver == "bridge" {
				b.ID, b.Name = n.ID, n.Name
				list = append(list, b)
			}
		}
	}
	return list, !e.transient(ctx, "/networks", err) && err != nil, err
}

func toBridge(pool network.IPAMConfig) (b berth.Bridge, ok bool) {
	subnet, err := netip.ParsePrefix(pool.Subnet)
	if err != nil {
		return b, false
	}
	b.Subnet, b.Range = subnet.Masked(), subnet.Masked()
	if part, err := netip.ParsePrefix(pool.IPRange); err == nil {
		b.Range = part.Masked()
	}
	// Some versions of Docker add a prefix length to the gateway, and some leave out one that they have chosen themselves.
	// That is the first address of the range, unless it is the address of the subnet.
	gateway, _, _ := strings.Cut(pool.Gateway, "/")
	if b.Gateway, err = netip.ParseAddr(gateway); err != nil {
		if b.Gateway = b.Range.Addr(); b.Gateway == b.Subnet.Addr() {
			b.Gateway = b.Gateway.Next()
		}
	}
	return b, true
}

// ContainerAt returns the ID of the container that has an address in a bridge network, or ErrGone. The network lists a
// container before its program starts, which is earlier than the list of containers does. If only the inspect fails, the
// ID comes with its error.
func (e *Client) ContainerAt(ctx context.Context, ip netip.Addr) (string, error) {
	bridges, _, err := e.ListBridges(ctx)
	i := slices.IndexFunc(bridges, func(b berth.Bridge) bool { return b.Subnet.Contains(ip) })
	if i < 0 {
		return "", cmp.Or(err, ErrGone)
	}
	in, err := e.cli.NetworkInspect(ctx, bridges[i].ID, network.InspectOptions{})
	for id, endpoint := range in.Containers {
		for _, text := range []string{endpoint.IPv4Address, endpoint.IPv6Address} {
			if own, _ := netip.ParsePrefix(text); own.Addr() == ip {
				_, err := e.Inspect(ctx, id) // the network also lists the sandboxes of BuildKit and Swarm
				return id, err
			}
		}
	}
	return "", cmp.Or(err, ErrGone)
}
