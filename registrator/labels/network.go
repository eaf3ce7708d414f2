package labels

import (
	"net/netip"
	"path"
	"slices"
	"sort"
	"strings"

	"berth/internal/netaddr"
)

// internal returns the container's own address in one of its networks.
func (l *locator) internal(p Port) ([]target, string, string) {
	if l.cutOffByRootless() || l.hiddenByRootless(l.keys.value(p, "network")) {
		return nil, reasonRootless, rootlessDetail
	}
	return l.inNetwork(p, l.ownNetworks())
}

// inNetwork returns the container's own address in one of networks.
func (l *locator) inNetwork(p Port, networks []Network) ([]target, string, string) {
	n, why := l.network(p, networks)
	if n == nil {
		return nil, reasonNoAddress, why
	}
	l.usedNetwork = n.Name + ": " + why
	if t, ok := l.chooseFamily(l.familyOr6(p, !n.IPv4.IsValid()), Socket{n.IPv4, p}, Socket{n.IPv6, p}); ok {
		if t.endpoint = l.besideLAN(p, n); t.endpoint.IP.IsValid() {
			t.avoid = t.at.IP
		}
		return []target{t}, "", ""
	}
	return nil, reasonNoAddress, "no address of family " + l.family(p) + " in network " + n.Name + otherFamily
}

// besideLAN is where this host reaches p if registered is a macvlan or ipvlan network, in which a host does not reach
// its own containers. It is zero without a bridge, and if the user has chosen the network: the program may listen in
// no other.
func (l *locator) besideLAN(p Port, registered *Network) Socket {
	if registered == nil || !registered.onLAN() || l.keys.value(p, "network") != "" {
		return Socket{}
	}
	for _, want := range l.opts.Networks {
		if _, chosen := pickNetwork([]Network{*registered}, want); chosen {
			return Socket{}
		}
	}
	for _, n := range l.ownNetworks() {
		if n.Driver == "bridge" && n.addressable() && (!l.host.bridged() || l.host.inNetwork(n)) {
			return Socket{l.preferred(p, n.IPv4, n.IPv6), p}
		}
	}
	return Socket{}
}

const byReach = "most clients reach it; SERVICE_NETWORK can name another one"

// network chooses one of the container's networks, and says why. The key comes first, then the option, the priority as
// gateway, who reaches the network, the network that the container was started with, and the alphabet.
func (l *locator) network(p Port, networks []Network) (*Network, string) {
	var usable []Network
	for _, n := range networks {
		if n.addressable() {
			usable = append(usable, n)
		}
	}
	if len(usable) == 0 && slices.ContainsFunc(networks, Network.RoutingMesh) {
		return nil, "its only network is Swarm's ingress, which carries only published ports"
	}
	if len(usable) == 0 {
		return nil, "the container has no address in any network"
	}
	if want := l.keys.value(p, "network"); want != "" {
		if n, ok := pickNetwork(usable, want); ok {
			return n, "by SERVICE_NETWORK"
		}
		return nil, "the container has no address in a network " + cut(want, 80)
	}
	for _, want := range l.opts.Networks {
		if n, ok := pickNetwork(usable, want); ok {
			return n, "by the option network"
		}
	}
	sort.SliceStable(usable, func(i, j int) bool { return usable[i].Priority > usable[j].Priority })
	top := usable[0].Priority
	if len(usable) > 1 && usable[1].Priority < top {
		return &usable[0], "the highest gw-priority"
	}
	usable = slices.DeleteFunc(usable, func(n Network) bool { return n.Priority < top })
	n, why := l.usualNetwork(usable)
	if widest := l.widestNetworks(p, usable); !slices.Contains(widest, *n) {
		n, _ = l.usualNetwork(widest)
		why = byReach
	}
	return n, why
}

// usualNetwork chooses the network that the container was started with, or else the first one.
func (l *locator) usualNetwork(usable []Network) (*Network, string) {
	mode := l.net.Mode
	if mode == "default" || mode == "" {
		mode = "bridge"
	}
	for i := range usable {
		if usable[i].Name == mode || (mode != "" && usable[i].ID == mode) {
			return &usable[i], "the network it was started with"
		}
	}
	if len(usable) == 1 {
		return &usable[0], "its only network"
	}
	return &usable[0], "first of several; SERVICE_NETWORK can name another one"
}

// pickNetwork finds a network by name, glob, ID or CIDR.
func pickNetwork(list []Network, want string) (*Network, bool) {
	want = strings.TrimSpace(want)
	prefix, perr := netip.ParsePrefix(want)
	for i := range list {
		n := &list[i]
		if n.Name == want || (n.ID != "" && n.ID == want) {
			return n, true
		}
	}
	for i := range list {
		n := &list[i]
		if perr == nil && (prefix.Contains(n.IPv4) || prefix.Contains(n.IPv6)) {
			return n, true
		}
		if ok, err := path.Match(want, n.Name); err == nil && ok {
			return n, true
		}
	}
	return nil, false
}

// addressKey is the address that a key or the label of -useIpFromLabel gives; port is not 0 when it goes with the
// address.
func (l *locator) addressKey(p Port) (ip netip.Addr, port int, reason, detail string) {
	v := l.keys.firstOf(p, "ip", "address")
	if v == "" && l.opts.UseIPFromLabel != "" {
		if a := l.labelAddr(); a.IsValid() {
			return a, 0, "", ""
		}
		if _, ok := l.c.Labels[l.opts.UseIPFromLabel]; ok {
			l.keys.note("label " + l.opts.UseIPFromLabel + ": not an address that others can reach")
		} else {
			l.keys.note("label " + l.opts.UseIPFromLabel + " is missing, the usual address is used")
		}
		return netip.Addr{}, 0, "", ""
	}
	v = strings.TrimSpace(v)
	switch kind, arg, _ := strings.Cut(v, ":"); {
	case v == "":
		return netip.Addr{}, 0, "", ""
	case v == "host":
		ip := l.preferred(p, l.host.IPv4, l.host.IPv6)
		if l.hostFamily(p) == familyPreferIPv6 && l.host.IPv6.IsValid() {
			ip = l.host.IPv6
		}
		if !ip.IsValid() {
			reason, detail = l.noHostAddress("the host has no routable address")
		}
		return ip, 0, reason, detail
	case kind == "iface":
		a := l.interfaceAddrs(arg)
		if a.problem != "" {
			return netip.Addr{}, 0, reasonNoAddress, a.problem
		}
		return l.preferred(p, a.v4, a.v6), 0, "", ""
	case kind == "network" && l.hiddenByRootless(arg):
		return netip.Addr{}, 0, reasonRootless, rootlessDetail
	case kind == "network":
		n, ok := pickNetwork(l.ownNetworks(), arg)
		if !ok || !(n.IPv4.IsValid() || n.IPv6.IsValid()) {
			return netip.Addr{}, 0, reasonNoAddress, "the container has no address in a network " + cut(arg, 80)
		}
		return l.preferred(p, n.IPv4, n.IPv6), p.Number, "", ""
	}
	a, field := ParseAddr(v), l.keys.findFirst(p, "ip", "address").field
	switch {
	case !a.IsValid():
		l.keys.reject(field, v, "want an IP address, host, iface:<name> or network:<name>")
		return netip.Addr{}, 0, "", ""
	case l.opts.Unfit(a) != "":
		l.keys.reject(field, v, "not an address that others can reach: "+l.opts.Unfit(a))
		return netip.Addr{}, 0, "", ""
	}
	return a, 0, "", ""
}

// labelAddr is the address in the label of -useIpFromLabel; the zero address when no service can be there.
func (l *locator) labelAddr() netip.Addr {
	if l.opts.UseIPFromLabel == "" {
		return netip.Addr{}
	}
	text := l.c.Labels[l.opts.UseIPFromLabel]
	if i := strings.LastIndexByte(text, '/'); i >= 0 {
		text = text[:i]
	}
	a := ParseAddr(strings.TrimSpace(text))
	if l.opts.Unfit(a) != "" {
		return netip.Addr{}
	}
	return a
}

// preferred is the address of the family that p asks for, or else the other one.
func (l *locator) preferred(p Port, v4, v6 netip.Addr) netip.Addr {
	f := l.family(p)
	if !v4.IsValid() || (v6.IsValid() && (f == familyIPv6 || f == familyPreferIPv6)) {
		return v6
	}
	return v4
}

// ifaceAddr is what interfaceAddrs found.
type ifaceAddr struct {
	v4, v6  netip.Addr
	problem string
}

// interfaceAddrs are the first routable addresses of one of the host's interfaces. The host is asked once, also when many
// ports need them.
func (l *locator) interfaceAddrs(name string) ifaceAddr {
	out, known := l.ifaces[name]
	if known {
		return out
	}
	addrs, err := l.host.Interface(name)
	for _, ip := range addrs {
		switch {
		case netaddr.Unfit(ip) != "":
		case ip.Is4() && !out.v4.IsValid():
			out.v4 = ip
		case ip.Is6() && !out.v6.IsValid():
			out.v6 = ip
		}
	}
	switch {
	case err != nil:
		out.problem = err.Error()
	case !out.v4.IsValid() && !out.v6.IsValid():
		out.problem = "interface " + name + " has no routable address"
	}
	if l.ifaces == nil {
		l.ifaces = map[string]ifaceAddr{}
	}
	l.ifaces[name] = out
	return out
}
