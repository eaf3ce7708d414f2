package labels

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"berth"
)

// target is where a port is reached.
type target struct {
	at       Socket
	second   Socket     // in the other address family; its IP is invalid if there is none
	suffix   string     // to the ID, when a port has several targets
	endpoint Socket     // of the container itself, for its checks; zero: not known
	avoid    netip.Addr // registered address that checks cannot reach
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// targets returns where port p is reached, or the reason why it is not.
func (l *locator) targets(p Port) ([]target, string, string) {
	ts, reason, detail := l.detect(p)
	for i := range ts {
		ts[i].endpoint = l.endpoint(p, ts[i])
	}
	if ip, port, keyReason, why := l.addressKey(p); keyReason != "" {
		return nil, keyReason, why
	} else if ip.IsValid() {
		if reason != "" || len(ts) == 0 {
			ts = []target{{at: Socket{Port: l.portOf(p)}}}
			if l.inSwarm() {
				ts[0].endpoint = l.swarmEndpoint(p)
			}
		}
		for i := range ts {
			ts[i].at.IP, ts[i].second = ip, Socket{}
			if port > 0 {
				ts[i].at.Port.Number = port
			}
		}
		reason, detail = "", ""
	}
	if reason != "" {
		return nil, reason, detail
	}
	l.portKey(p, ts)
	for i := range ts {
		at := ts[i].at
		if at.IP != ts[i].avoid && l.targetForbidden(at) == "" && !l.inOverlay(at.IP) && !l.inMesh(at) {
			ts[i].endpoint = at
		}
	}
	return ts, "", ""
}

// endpoint returns where checks reach the container at t, a result of detect.
func (l *locator) endpoint(p Port, t target) Socket {
	bound := l.bindings(p)
	switch {
	case t.endpoint.IP.IsValid():
		return t.endpoint
	case l.inOverlay(t.at.IP), l.viaIngress(p) && l.net.networkAt(t.at.IP) == nil:
		return l.swarmEndpoint(p)
	case len(bound) > 0 && !l.isOwn(t.at): // the container need not be reachable at the address of -ip
		return l.reachable(bound[0])
	}
	return t.at
}

// portOf is the port that belongs to an address given by a key: the published one, if there is one.
func (l *locator) portOf(p Port) Port {
	if bound := l.bindings(p); len(bound) > 0 && l.mode(p, true) == addressPublished {
		return bound[0].Port
	}
	return p
}

// portKey puts the port of the key PORT into ts.
func (l *locator) portKey(p Port, ts []target) {
	v := l.keys.value(p, "port")
	if v == "" {
		return
	}
	n, ok := portNumber(strings.TrimSpace(v))
	if !ok {
		l.keys.reject("port", v, "want a number from 1 to 65535")
		return
	}
	for i := range ts {
		ts[i].at.Port.Number, ts[i].second.Port.Number = n, n
	}
}

// detect returns where port p is reached when no key gives an address.
func (l *locator) detect(p Port) ([]target, string, string) {
	bound := l.bindings(p)
	mode := l.mode(p, len(bound) > 0)
	switch kind := l.net.kind(); {
	case kind == "host":
		return l.atHost(p)
	case kind == "none" || kind == "container":
		return nil, reasonNoAddress, "the container has no network of its own; give SERVICE_IP"
	case mode == addressInternal:
		return l.internal(p)
	}
	if networks := l.directNetworks(p); len(networks) > 0 {
		return l.direct(p, networks)
	}
	if len(bound) == 0 {
		if reason, detail := l.ingressUnknown(p); reason != "" {
			return nil, reason, detail
		}
		return nil, reasonNotPublished, l.notPublished()
	}
	ts, reason, detail := l.published(p, bound)
	switch {
	case reason != ReasonHostUnknown:
	case l.opts.IPFromContainer: // needs only the port
		ts, reason = []target{{at: bound[0]}}, ""
	default:
		if own := l.besideAgent(p); len(own) > 0 {
			return own, "", ""
		}
	}
	if reason == "" && l.opts.IPFromContainer {
		return l.containerHosts(p, ts)
	}
	return ts, reason, detail
}

// containerHosts puts the container's own address into ts.
func (l *locator) containerHosts(p Port, ts []target) ([]target, string, string) {
	own, reason, detail := l.internal(p)
	if reason != "" {
		return nil, reason, detail
	}
	for i := range ts {
		ts[i].at.IP, ts[i].second = own[0].at.IP, Socket{}
	}
	return ts, "", ""
}

// mode is the address mode for p: published or internal. bound: the port is published.
func (l *locator) mode(p Port, bound bool) string {
	mode := l.opts.AddressMode
	if l.c.Labels[labelSwarmTask] != "" && mode == addressPublished {
		mode = addressAuto // a task's unpublished ports serve its overlay networks
	}
	if v := l.keys.value(p, "address_mode"); v != "" {
		switch v {
		case addressPublished, addressInternal, addressAuto:
			mode = v
		default:
			l.keys.reject("address_mode", v, "want published, internal or auto")
		}
	} else if yes, ok := l.keys.yesNo("internal", l.keys.value(p, "internal")); ok {
		mode = addressPublished
		if yes {
			mode = addressInternal
		}
	}
	if mode != addressAuto {
		return mode
	}
	onlyMesh := slices.ContainsFunc(l.net.Networks, Network.RoutingMesh) &&
		!slices.ContainsFunc(l.net.Networks, Network.addressable)
	if bound || onlyMesh || l.cutOffByRootless() {
		return addressPublished
	}
	return addressInternal
}

const onlyIPv4Detail = "published on IPv4 only, and the host has only IPv6"

// published turns bindings into targets. Each address stays with its port: they may differ between IPv4 and IPv6.
func (l *locator) published(p Port, bound []Socket) ([]target, string, string) {
	usable, loop := l.usable(bound)
	if len(usable) == 0 {
		reason, detail := l.noHostAddress("the host has no routable address; set the advertise address or -ip")
		needsHost := func(s Socket) bool { return !s.IP.IsLoopback() }
		switch {
		case reason == ReasonHostUnknown && slices.ContainsFunc(bound, needsHost):
		case loop:
			return nil, reasonLoopback, "published on loopback only, which other hosts cannot reach"
		case onlyIPv6(bound):
			return nil, reasonNoAddress, "published on [::] only, and the host has no routable IPv6 address; set advertise_addr_ipv6"
		case l.host.IPv6.IsValid():
			return nil, reasonNoAddress, onlyIPv4Detail
		}
		return nil, reason, detail
	}
	if !l.opts.AllBindings {
		v4, v6 := firstPerFamily(usable)
		if t, ok := l.choose(p, v4, v6); ok {
			return []target{t}, "", ""
		}
		return nil, reasonNoAddress, l.noHostAddr(p)
	}
	var out []target
	for _, u := range usable {
		v4, v6 := firstPerFamily([]Socket{u})
		if t, ok := l.choose(p, v4, v6); ok {
			t.suffix = ":" + strconv.Itoa(u.Port.Number)
			out = append(out, t)
		}
	}
	if len(out) == 0 {
		return nil, reasonNoAddress, "no binding has an address of family " + l.family(p)
	}
	if len(out) == 1 {
		out[0].suffix = ""
	}
	return out, "", ""
}

// usable returns the bindings that other hosts can reach; loopback says that one was left out for that.
func (l *locator) usable(bound []Socket) (out []Socket, loopback bool) {
	add := func(ip netip.Addr, port Port) {
		if ip.IsValid() {
			out = append(out, Socket{ip, port})
		}
	}
	for _, x := range bound {
		switch {
		case l.opts.IP != "" && l.keys.compat: // replaces the addresses of all bindings
			add(l.host.IPv4, x.Port)
			add(l.host.IPv6, x.Port)
		case x.IP.IsLoopback():
			loopback = true
			if l.opts.Loopback == "host" {
				add(x.IP, x.Port)
			}
		case !x.IP.IsValid() && ParseAddr(l.opts.IP).Is6() &&
			slices.ContainsFunc(l.net.Networks, func(n Network) bool { return n.IPv6.IsValid() }):
			add(l.host.IPv4, x.Port) // Podman shows one binding for the families that the container has
			add(l.host.IPv6, x.Port)
		default:
			add(l.reachable(x).IP, x.Port)
		}
	}
	return out, loopback
}

// reachable is a binding with the address at which other hosts reach it.
func (l *locator) reachable(x Socket) Socket {
	switch {
	case !x.IP.IsValid() && !l.host.IPv4.IsValid():
		x.IP = l.host.IPv6
	case !x.IP.IsValid() || x.IP == netip.IPv4Unspecified():
		x.IP = l.host.IPv4
	case x.IP == netip.IPv6Unspecified():
		x.IP = l.host.IPv6 // a binding of [::] does not serve IPv4
	}
	return x
}

func onlyIPv6(bound []Socket) bool {
	for _, x := range bound {
		if !x.IP.IsValid() || x.IP.Is4() {
			return false
		}
	}
	return len(bound) > 0
}

func firstPerFamily(list []Socket) (v4, v6 Socket) {
	for _, x := range list {
		switch {
		case x.IP.Is4() && !v4.IP.IsValid():
			v4 = x
		case x.IP.Is6() && !v6.IP.IsValid():
			v6 = x
		}
	}
	return v4, v6
}

// family is the address family wanted for p.
func (l *locator) family(p Port) string {
	if v := l.keys.value(p, "address_family"); v != "" {
		switch v {
		case familyIPv4, familyIPv6, familyDual, familyPreferIPv6:
			return v
		}
		l.keys.reject("address_family", v, "want ipv4, ipv6, dual or prefer-ipv6")
	}
	return l.opts.AddressFamily
}

// familyOr6 is family, except that the default yields to IPv6 if use6 is set.
func (l *locator) familyOr6(p Port, use6 bool) string {
	family := l.family(p)
	if use6 && family == familyIPv4 && l.keys.value(p, "address_family") != familyIPv4 {
		return familyPreferIPv6
	}
	return family
}

// hostFamily is the family for an address of the host: IPv6 if -ip or the host has no other.
func (l *locator) hostFamily(p Port) string {
	return l.familyOr6(p, !l.host.IPv4.IsValid() || ParseAddr(l.opts.IP).Is6())
}

// noHostAddr says that the host has no address of the family that p asks for, and what to do.
func (l *locator) noHostAddr(p Port) string {
	family := l.family(p)
	if (family == familyIPv6 && l.host.IPv6.IsValid()) || (family == familyIPv4 && l.host.IPv4.IsValid()) {
		return "not published on an address of family " + family + otherFamily
	}
	return "the host has no routable address of family " + family + " (advertise_addr_ipv4, advertise_addr_ipv6)" + otherFamily
}

const otherFamily = "; SERVICE_ADDRESS_FAMILY can ask for another one"

// choose picks one of the host's addresses for p.
func (l *locator) choose(p Port, v4, v6 Socket) (t target, ok bool) {
	family := l.hostFamily(p)
	if family != l.family(p) && v6.IP.IsValid() {
		family = familyIPv6 // nobody asked for both
	}
	return l.chooseFamily(family, v4, v6)
}

// chooseFamily picks the address of a family; for dual both become tagged addresses. ok is false when there
// is no address of that family.
func (l *locator) chooseFamily(family string, v4, v6 Socket) (t target, ok bool) {
	v4, v6 = l.allowed(v4), l.allowed(v6)
	first, second := v4, Socket{}
	switch family {
	case familyIPv6:
		first = v6
	case familyDual:
		second = v6
	case familyPreferIPv6:
		first, second = v6, v4
	}
	if !first.IP.IsValid() {
		first, second = second, Socket{}
	}
	return target{at: first, second: second}, first.IP.IsValid()
}

// tagged returns an address for each family, if there are two.
func (t target) tagged() map[string]berth.ServiceAddress {
	if !t.second.IP.IsValid() {
		return nil
	}
	v4, v6 := firstPerFamily([]Socket{t.at, t.second})
	return map[string]berth.ServiceAddress{
		"lan_ipv4": {Address: v4.IP.String(), Port: v4.Port.Number},
		"lan_ipv6": {Address: v6.IP.String(), Port: v6.Port.Number},
	}
}

// allowed is s, or the zero value when no service can be at s. The option loopback decides about loopback addresses.
func (l *locator) allowed(s Socket) Socket {
	if why := l.opts.Unfit(s.IP); why != "" && s.IP.IsValid() && !s.IP.IsLoopback() {
		l.keys.note("address " + s.IP.String() + " is not registered: it is " + why)
		return Socket{}
	}
	return s
}

// atHost returns port p at the address of the host.
func (l *locator) atHost(p Port) ([]target, string, string) {
	if t, ok := l.choose(p, Socket{l.host.IPv4, p}, Socket{l.host.IPv6, p}); ok {
		return []target{t}, "", ""
	}
	reason, detail := l.noHostAddress(l.noHostAddr(p))
	return nil, reason, detail
}

// portlessTarget is where a container without ports is reached.
func (l *locator) portlessTarget(p Port) ([]target, string, string) {
	ip, _, reason, detail := l.addressKey(p)
	switch {
	case reason != "":
		return nil, reason, detail
	case ip.IsValid():
		return []target{{at: Socket{ip, p}}}, "", ""
	case l.mode(p, false) == addressInternal && l.net.kind() == "network":
		return l.internal(p)
	}
	if networks := l.directNetworks(p); len(networks) > 0 {
		return l.direct(p, networks)
	}
	ts, reason, detail := l.atHost(p)
	if reason == ReasonHostUnknown {
		if own := l.besideAgent(p); len(own) > 0 {
			return own, "", ""
		}
	}
	return ts, reason, detail
}
