package labels

import (
	"cmp"
	"net/netip"
	"slices"
)

const (
	foreignTarget = "checks of addresses other than the container's own are not allowed here (allow_foreign_targets)"
	agentTarget   = "this agent itself listens there; a label's check may not go to it"
)

// checkTarget is where the checks of in over proto connect to: the container itself, also when a key registers another
// address. why is not "" when there is no such place.
func (l *locator) checkTarget(in *Instance, proto string) (to Socket, why string) {
	p := Port{in.port.Number, proto}
	switch {
	case in.port == p:
		to = in.Endpoint
	case !l.hasPort(p):
		return to, "the service is at port " + in.port.String() + ", and the container neither publishes nor exposes " + p.String()
	default:
		to = l.ownSocket(p)
	}
	switch {
	case to.IP.IsValid():
	case l.inSwarm():
		return to, l.noSwarmEndpoint()
	default:
		return to, foreignTarget
	}
	return to, l.targetForbidden(to)
}

// siblingSocket is where checks reach the port of s, if s has the address of in, or one in an overlay, and a check
// cannot use that address. Otherwise it is s.
func (l *locator) siblingSocket(in *Instance, s Socket) (to Socket, why string) {
	registered := s.IP == ParseAddr(in.Definition.Address)
	switch {
	case l.inOverlay(s.IP), registered && l.inMesh(s):
		p := s.Port
		for inner, bound := range l.ingress() {
			if !l.inOverlay(s.IP) && slices.ContainsFunc(bound, func(b Socket) bool { return b.Port == s.Port }) {
				p = inner
			}
		}
		if to = l.swarmEndpoint(p); !to.IP.IsValid() {
			return to, l.noSwarmEndpoint()
		}
		s = to
	case registered && l.net.networkAt(s.IP) != nil && l.net.networkAt(in.Endpoint.IP) != nil:
		s.IP = in.Endpoint.IP
	}
	return s, l.targetForbidden(s)
}

// ownSocket is where this host reaches the container's port p; zero: nowhere.
func (l *locator) ownSocket(p Port) Socket {
	ts, _, _ := l.detect(p)
	if len(ts) == 0 && l.net.kind() == "network" { // this host reaches the network
		ts, _, _ = l.internal(p)
	}
	if len(ts) == 0 && l.inSwarm() {
		return l.swarmEndpoint(p)
	}
	if len(ts) == 0 {
		return Socket{}
	}
	return l.endpoint(p, ts[0])
}

// targetForbidden says why the checks of a container may not connect to s, or "". Without this rule labels could make this
// host send requests to any other one, and show the answers in the catalog.
func (l *locator) targetForbidden(s Socket) string {
	switch {
	case l.opts.Own(s.Port.Proto, netip.AddrPortFrom(s.IP, uint16(s.Port.Number))):
		return agentTarget
	case l.isOwn(s):
		return ""
	case !l.opts.AllowForeignTargets:
		return foreignTarget
	}
	return l.opts.Unfit(s.IP)
}

// isOwn reports whether s leads to the container.
func (l *locator) isOwn(s Socket) bool {
	if !s.IP.IsValid() {
		return false
	}
	if s.IP == l.labelAddr() || l.net.networkAt(s.IP) != nil || slices.Contains(l.net.GatewayBridge, s.IP) {
		return true
	}
	return l.net.kind() == "host" && (s.IP == l.host.IPv4 || s.IP == l.host.IPv6) || l.hostSockets()[s]
}

// hostSockets are the sockets of the host that lead to the container.
func (l *locator) hostSockets() map[Socket]bool {
	if l.boundTo == nil {
		l.boundTo = map[Socket]bool{}
		for p := range l.net.Ports {
			if l.viaIngress(p) {
				continue
			}
			for _, x := range l.bindings(p) {
				l.boundTo[l.reachable(x)] = true
			}
		}
	}
	return l.boundTo
}

// behind returns the container's own socket behind a published TCP port, or "" if berth has no link to it.
func (l *locator) behind(published string) string {
	at, err := netip.ParseAddrPort(published)
	i := slices.IndexFunc(l.ownNetworks(), func(n Network) bool { return l.forwardsTo(n, at.Addr()) })
	if err != nil || i < 0 {
		return ""
	}
	n := l.ownNetworks()[i]
	ip := cmp.Or(n.IPv4, n.IPv6)
	if at.Addr().Is6() { // docker-proxy changes the family only if it must
		ip = cmp.Or(n.IPv6, n.IPv4)
	}
	outer := Socket{at.Addr(), Port{int(at.Port()), "tcp"}}
	for p, bound := range l.net.Ports {
		if slices.ContainsFunc(bound, func(s Socket) bool { return l.reachable(s) == outer }) {
			return Socket{ip, p}.String()
		}
	}
	return ""
}

// forwardsTo reports whether ports on an address of the host lead into n, and berth is on that network's link. With a
// remote engine, the container's address may be that of another container here.
func (l *locator) forwardsTo(n Network, published netip.Addr) bool {
	switch {
	case n.Internal, n.onLAN(), n.Overlay():
		return false
	case l.host.bridged():
		return l.host.inNetwork(n)
	case l.host.Has == nil || !l.host.Has(published):
		return false
	case n.IPv4.IsValid():
		return l.host.Has(n.Gateway)
	}
	return n.IPv6.IsValid()
}
