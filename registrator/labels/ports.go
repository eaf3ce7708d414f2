package labels

import (
	"maps"
	"slices"
	"strings"
)

// bindings are the sockets of the host at which p is published, those that other hosts reach first.
func (l *locator) bindings(p Port) []Socket {
	if l.onlyOnLAN() { // Podman shows the bindings that were asked for, and forwards nothing
		return nil
	}
	if list := l.net.Ports[p]; len(list) > 0 {
		return l.widestFirst(list)
	}
	if l.net.kind() == "rootless" { // Podman shows no bindings then
		return l.widestFirst(l.net.Wanted[p])
	}
	return l.ingress()[p]
}

// candidates are the ports that may be registered, sorted.
func (l *locator) candidates() []Port {
	if v := l.keys.general("ports"); v != "" {
		list, err := parsePortList(v)
		if err == nil {
			return list
		}
		l.keys.reject("ports", v, err.Error())
	}
	set := map[Port]bool{}
	switch l.net.kind() {
	case "host":
		if l.host.Rootless && !l.host.realHostNetwork() {
			l.noPorts = "host networking of a rootless engine is not the host's network"
			return nil
		}
		l.hostPorts(set)
	case "none", "container":
		if l.keys.general("ip") != "" || l.keys.general("address") != "" {
			l.addExposed(set)
			l.addScoped(set, true)
		} else {
			l.noPorts = "the container has no network"
		}
	default:
		l.networkPorts(set)
	}
	return sortedPorts(set)
}

func (l *locator) addExposed(set map[Port]bool) {
	for _, p := range l.c.Exposed {
		set[p] = true
	}
}

// networkPorts adds the ports that are published, exposed or named by a key.
func (l *locator) networkPorts(set map[Port]bool) {
	for p := range l.net.Ports {
		set[p] = true
	}
	for p := range l.ingress() {
		set[p] = true
	}
	if l.net.kind() == "rootless" {
		for p := range l.net.Wanted {
			set[p] = true
		}
	}
	if l.net != &l.c.Networking {
		for p := range l.net.Wanted { // a macvlan network shows no Ports
			set[p] = true
		}
		l.removeOthersPorts(set)
	} else {
		l.addExposed(set)
	}
	if !l.keys.compat {
		l.addScoped(set, false)
	}
}

// removeOthersPorts is for a container in another one's network: of the ports in set, which are those of the owner, only
// those stay that the container exposes or names. All stay when it exposes and names none.
func (l *locator) removeOthersPorts(set map[Port]bool) {
	own := map[Port]bool{}
	l.addExposed(own)
	l.addScoped(own, false)
	common := maps.Clone(set)
	maps.DeleteFunc(common, func(p Port, _ bool) bool { return !own[p] })
	if len(common) > 0 {
		maps.DeleteFunc(set, func(p Port, _ bool) bool { return !own[p] })
		return
	}
	for name, value := range l.c.Labels {
		if m := traefikPort.FindStringSubmatch(name); m != nil {
			if strings.EqualFold(m[2], "udp") {
				value += "/udp"
			}
			if p, ok := ParsePort(value); ok {
				own[p] = true
			}
		}
	}
	if len(own) > 0 {
		clear(set)
		maps.Copy(set, own)
	} else if len(set) > 0 && len(l.c.Pod) == 0 {
		l.keys.hint("exposes no port, so it gets all ports of the container whose network it shares; " +
			"SERVICE_PORTS names its own")
	}
}

// hostPorts adds the ports of a container in the host's network, which has no bindings.
func (l *locator) hostPorts(set map[Port]bool) {
	if l.opts.HostModePorts == "exposed" {
		l.addExposed(set)
		return
	}
	l.addScoped(set, true)
	for p := range l.net.Wanted {
		set[p] = true
	}
	if len(set) == 0 && len(l.c.Exposed) == 1 {
		l.addExposed(set)
	}
	if len(set) == 0 {
		l.noPorts = "in the host's network, and the image does not expose just one port; name the ports by SERVICE_PORTS or SERVICE_<port>_NAME"
	}
}

// addScoped adds the ports that occur in keys such as SERVICE_80_NAME; with any in all keys of that form.
func (l *locator) addScoped(set map[Port]bool, any bool) {
	for field, list := range l.keys.byField {
		if field != "name" && !any {
			continue
		}
		for i := range list {
			sc := list[i].scope
			if sc.general() || sc.lo != sc.hi || list[i].value == "" {
				continue
			}
			if sc.proto != "" {
				set[Port{sc.lo, sc.proto}] = true
				continue
			}
			l.addAnyProto(set, sc.lo)
		}
	}
}

// addAnyProto adds a port with each protocol that the container has it for, or else as TCP.
func (l *locator) addAnyProto(set map[Port]bool, port int) {
	found := false
	for _, proto := range protocols {
		if p := (Port{port, proto}); l.hasPort(p) {
			set[p], found = true, true
		}
	}
	if !found {
		set[Port{port, "tcp"}] = true
	}
}

// hasPort reports whether the container exposes or publishes p.
func (l *locator) hasPort(p Port) bool {
	_, inPorts := l.net.Ports[p]
	_, inWanted := l.net.Wanted[p]
	return inPorts || inWanted || len(l.ingress()[p]) > 0 || slices.Contains(l.c.Exposed, p)
}
