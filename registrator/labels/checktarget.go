package labels

import (
	"net/netip"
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
	if !to.IP.IsValid() {
		return to, foreignTarget
	}
	return to, l.targetForbidden(to)
}

// ownSocket is where this host reaches the container's port p; zero: nowhere.
func (l *locator) ownSocket(p Port) Socket {
	ts, _, _ := l.detect(p)
	if len(ts) == 0 && l.net.kind() == "network" { // this host reaches the network
		ts, _, _ = l.internal(p)
	}
	if len(ts) == 0 {
		return Socket{}
	}
	return ts[0].at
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
	if s.IP == l.labelAddr() {
		return true
	}
	for _, n := range l.net.Networks {
		if s.IP == n.IPv4 || s.IP == n.IPv6 {
			return true
		}
	}
	return l.net.kind() == "host" && (s.IP == l.host.IPv4 || s.IP == l.host.IPv6) || l.hostSockets()[s]
}

// hostSockets are the sockets of the host that lead to the container.
func (l *locator) hostSockets() map[Socket]bool {
	if l.boundTo == nil {
		l.boundTo = map[Socket]bool{}
		for p := range l.net.Ports {
			for _, x := range l.bindings(p) {
				l.boundTo[l.reachable(x)] = true
			}
		}
	}
	return l.boundTo
}
