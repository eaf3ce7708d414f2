package socket

import (
	"net"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/sockets"
)

// HostNets are the addresses of this host as networks of one address.
func HostNets() []netip.Prefix {
	var nets []netip.Prefix
	for _, ip := range sockets.HostAddrs() {
		nets = append(nets, netip.PrefixFrom(ip, ip.BitLen()))
	}
	return nets
}

// BridgeNets are the networks of docker's bridges: docker0, docker_gwbridge and br-*.
func BridgeNets() []netip.Prefix {
	var nets []netip.Prefix
	list, _ := net.Interfaces()
	for _, i := range list {
		if !strings.HasPrefix(i.Name, "docker") && !strings.HasPrefix(i.Name, "br-") {
			continue
		}
		for _, p := range sockets.Prefixes(i.Addrs()) {
			nets = append(nets, p.Masked())
		}
	}
	return nets
}

// Wildcard tells whether addr stands for all addresses of the host. They are bound one by one: a reply from a wildcard
// socket may have another source address than the question was sent to, and clients ignore such replies.
func Wildcard(addr string) bool {
	ap, err := netip.ParseAddrPort(addr)
	return err == nil && ap.Addr().IsUnspecified()
}

// Expand replaces wildcards by the addresses of this host, and names of interfaces and networks by their present addresses.
// "::" includes IPv4, as a dual-stack socket does. An address on two interfaces is listed once.
func Expand(list []string) []string {
	var out []string
	for _, addr := range list {
		if name, port, ok := named(addr); ok {
			out = append(out, addrsOf(name, port)...)
			continue
		}
		if !Wildcard(addr) {
			out = append(out, addr)
			continue
		}
		want := netip.MustParseAddrPort(addr)
		for _, ip := range sockets.HostAddrs() {
			if (ip.Is4() || want.Addr().Is6()) && !ip.IsLinkLocalUnicast() {
				out = append(out, netip.AddrPortFrom(ip, want.Port()).String())
			}
		}
	}
	seen := map[string]bool{}
	return slices.DeleteFunc(out, func(addr string) bool {
		repeated := seen[addr] && !strings.HasSuffix(addr, ":0") // port 0 is a new one each time
		seen[addr] = true
		return repeated
	})
}

// named splits name:port, where name is no address.
func named(addr string) (name, port string, ok bool) {
	name, port, err := net.SplitHostPort(addr)
	if err != nil || name == "" {
		return "", "", false
	}
	_, err = netip.ParseAddr(name)
	return name, port, err != nil
}

// addrsOf are the IPv4 addresses of an interface, or those of this host in a network, with a port.
func addrsOf(name, port string) (out []string) {
	var have []netip.Prefix
	if network, err := netip.ParsePrefix(name); err == nil {
		have = slices.DeleteFunc(HostNets(), func(p netip.Prefix) bool { return !network.Contains(p.Addr()) })
	} else {
		have = sockets.InterfacePrefixes(name)
	}
	for _, p := range have {
		if p.Addr().Is4() {
			out = append(out, net.JoinHostPort(p.Addr().String(), port))
		}
	}
	return out
}
