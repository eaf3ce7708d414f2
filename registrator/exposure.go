package registrator

import (
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"berth/internal/netaddr"
	"berth/registrator/labels"
)

// publicAddrs returns the public addresses among those of a host whose cluster uses the private address node. If the
// host lacks that address, the engine is on another machine, or berth sees only its own container's interfaces.
func publicAddrs(node netip.Addr, host []netip.Addr, bridges func() []netip.Addr) []netip.Addr {
	if !netaddr.IsPrivate(node) || !slices.Contains(host, node) || !slices.ContainsFunc(host, netaddr.IsPublic) {
		return nil
	}
	inner := bridges()
	return slices.DeleteFunc(slices.Clone(host), func(ip netip.Addr) bool {
		return !netaddr.IsPublic(ip) || slices.Contains(inner, ip)
	})
}

// exposureHints names the ports of a container, registered or not, that are published on one of the public addresses.
func exposureHints(n *labels.Networking, node netip.Addr, public []netip.Addr) []string {
	var open []string
	var example string
	var at []netip.Addr
	for _, p := range slices.SortedFunc(maps.Keys(n.Ports), func(a, b labels.Port) int { return strings.Compare(a.String(), b.String()) }) {
		for _, bound := range n.Ports[p] {
			i := slices.IndexFunc(public, func(ip netip.Addr) bool {
				return !bound.IP.IsValid() || bound.IP == ip || bound.IP.IsUnspecified() && bound.IP.Is4() == ip.Is4()
			})
			if i < 0 {
				continue
			}
			if port := strings.TrimSuffix(bound.Port.String(), "/tcp"); !slices.Contains(open, port) {
				open = append(open, port)
			}
			if at = append(at, public[i]); example == "" {
				example = privateBinding(n, p, node)
			}
		}
	}
	if len(open) == 0 {
		return nil
	}
	ports := "port " + open[0] + " is"
	if len(open) > 1 {
		ports = fmt.Sprintf("port %s and %d more are", open[0], len(open)-1)
	}
	return []string{fmt.Sprintf("%s also open on the public address %s, and Docker's rules bypass ufw; "+
		"for the cluster alone, publish on the private address: -p %s", ports, slices.MinFunc(at, netip.Addr.Compare), example)}
}

// privateBinding is the argument of -p that publishes p on the address node, with the host port that the user asked for.
func privateBinding(n *labels.Networking, p labels.Port, node netip.Addr) string {
	hostPort := ""
	if wanted := n.Wanted[p]; len(wanted) > 0 && wanted[0].Port.Number != 0 {
		hostPort = strconv.Itoa(wanted[0].Port.Number)
	}
	return net.JoinHostPort(node.String(), hostPort) + ":" + strings.TrimSuffix(p.String(), "/tcp")
}
