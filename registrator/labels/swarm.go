package labels

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/internal/serviceurl"
)

// Task is what a node's engine tells about the service of a Swarm task.
type Task struct {
	// Ingress has the ports that the routing mesh publishes on every node.
	Ingress []IngressPort
	// Inspected says that the engine has shown the service itself, with its labels. Only a manager does.
	Inspected bool
	// Refusal is why a manager has not shown the service; "" on a worker.
	Refusal string
	// Starting says that the task has a HEALTHCHECK that has not passed yet.
	Starting bool
	// Keys says that the container's labels include those of the service.
	Keys bool
}

// IngressPort is a port of the routing mesh.
type IngressPort struct {
	Target    Port // without Proto on a worker, whose engine does not tell it
	Published int
}

const (
	containerLabels = "under `labels:` (--container-label)"
	hostModePorts   = "publish it with mode=host"
)

// Overlay reports whether the network spans a swarm, and only its own containers reach its addresses.
func (r Routing) Overlay() bool { return r.Driver == "overlay" }

// RoutingMesh reports whether n is Swarm's ingress network, which carries only the traffic of published ports.
func (n Network) RoutingMesh() bool { return n.Ingress || n.Name == "ingress" }

// addressable reports whether clients can use the container's address in n.
func (n Network) addressable() bool {
	return !n.RoutingMesh() && (n.IPv4.IsValid() || n.IPv6.IsValid())
}

// AwaitsIngress reports whether the container is a task with ingress ports that the engine has not told yet.
func (n *Networking) AwaitsIngress() bool {
	return n.Task != nil && !n.Task.Inspected && len(n.Task.Ingress) == 0 &&
		slices.ContainsFunc(n.Networks, Network.RoutingMesh)
}

// ingress returns the ports of the routing mesh as bindings. The mesh has only IPv4.
func (l *locator) ingress() map[Port][]Socket {
	if l.meshPorts != nil || l.net.Task == nil {
		return l.meshPorts
	}
	l.meshPorts = map[Port][]Socket{}
	seen := map[IngressPort]int{}
	for _, in := range l.net.Task.Ingress {
		seen[in]++
	}
	for _, in := range l.net.Task.Ingress {
		protos := []string{in.Target.Proto}
		switch {
		case in.Target.Proto != "":
		case seen[in] > 1: // a port can be published only once for each protocol
			protos = []string{"tcp", "udp"}
		default:
			protos = l.ingressProtocol(in.Target.Number)
		}
		for _, proto := range protos {
			p, at := Port{in.Target.Number, proto}, Socket{netip.IPv4Unspecified(), Port{in.Published, proto}}
			if !slices.Contains(l.meshPorts[p], at) {
				l.meshPorts[p] = append(l.meshPorts[p], at)
			}
		}
	}
	return l.meshPorts
}

// ingressProtocol returns the protocol of an ingress port on a worker: the one that keys name, or else the exposed one,
// or else TCP. It returns none if there are several.
func (l *locator) ingressProtocol(number int) []string {
	named, _ := parsePortList(l.keys.general("ports")) // candidates reports a bad list
	for _, st := range l.keys.byField["name"] {
		if st.scope.proto != "" && st.scope.covers(Port{number, st.scope.proto}) {
			named = append(named, Port{number, st.scope.proto})
		}
	}
	for _, ports := range [][]Port{named, l.c.Exposed, {{number, "tcp"}}} {
		found := slices.DeleteFunc(slices.Clone(protocols), func(proto string) bool {
			return !slices.Contains(ports, Port{number, proto})
		})
		if len(found) == 1 {
			return found
		}
		if len(found) > 1 {
			break
		}
	}
	n := strconv.Itoa(number)
	l.keys.hint("a Swarm worker does not tell the protocol of ingress port " + n + ": name it with SERVICE_PORTS=" +
		n + "/tcp or " + n + "/udp, or " + hostModePorts)
	return nil
}

// viaIngress reports whether p is published by the routing mesh alone, whose port leads to any task of the service.
func (l *locator) viaIngress(p Port) bool { return len(l.net.Ports[p]) == 0 && len(l.ingress()[p]) > 0 }

// ingressUnknown says why the engine has not told a task's ingress port p, or all of them for port 0. The reason is ""
// if there is nothing more to know.
func (l *locator) ingressUnknown(p Port) (reason, detail string) {
	task := l.net.Task
	switch {
	case task == nil:
	case slices.ContainsFunc(task.Ingress, func(in IngressPort) bool { return in.Target == Port{Number: p.Number} }):
		known := func(proto string) bool { return len(l.ingress()[Port{p.Number, proto}]) > 0 }
		if !slices.ContainsFunc(protocols, known) {
			return reasonSwarm, "a worker does not tell the protocol of the ingress port; name it with SERVICE_PORTS=" +
				p.String()
		}
	case !l.net.AwaitsIngress():
	case task.Starting:
		return reasonStarting, "the engine tells a task's ingress ports when its HEALTHCHECK has passed"
	default:
		return reasonSwarm, "the engine shows neither the service nor its ports in the ingress network; " +
			"a socket proxy must allow NETWORKS"
	}
	return "", ""
}

// serviceLabelsUnknown says why a task that has no name may have one in deploy.labels, or "".
func (l *locator) serviceLabelsUnknown() string {
	task := l.c.Task
	switch {
	case task == nil || task.Inspected || len(l.keys.byField["name"]) > 0:
		return ""
	case task.Refusal != "":
		return "the engine does not show the service's deploy.labels (" + cut(task.Refusal, 200) +
			"): allow SERVICES in a socket proxy, or put SERVICE_ keys " + containerLabels
	}
	return "this node is a Swarm worker, whose engine does not show deploy.labels (--label): put SERVICE_ keys " +
		containerLabels
}

// hintSwarm says what the engine has not told about a task.
func (b *builder) hintSwarm() {
	if b.c.Task == nil || b.out.Reason == reasonIgnored {
		return
	}
	if why := b.serviceLabelsUnknown(); why != "" && b.out.Reason != reasonExplicit { // whose detail has it
		b.keys.hint(why)
	}
	if b.c.Task.Keys {
		b.keys.hint("only managers read deploy.labels (--label): for tasks on workers, put SERVICE_ keys " +
			containerLabels)
	}
	untold := func(n Network) bool { return n.Driver == "" }
	if len(b.out.Instances) > 0 && slices.ContainsFunc(b.net.Networks, untold) {
		b.keys.hint("the engine does not show the task's networks, so ingress ports may be missing, and all clients " +
			"get an overlay address: allow NETWORKS in a socket proxy")
	}
}

// markOverlay keeps an instance that is registered in an overlay network from the clients outside it.
func (b *builder) markOverlay(def *berth.ServiceDefinition, at Socket) {
	n := b.net.networkAt(at.IP)
	if n == nil || !n.Overlay() {
		return
	}
	if _, published := def.TaggedAddresses[berth.PublishedTag]; !published || b.opts.RemoteAgent {
		b.keys.hint("only containers in the overlay network " + n.Name + " reach " + at.IP.String() +
			"; publish the port for other clients")
	}
	if b.opts.RemoteAgent {
		return // it does not watch this engine, so it would take no client for a member
	}
	own := berth.ServiceAddress{Address: def.Address, Port: def.Port}
	tagged := map[string]berth.ServiceAddress{berth.NetworkTag(n.ID): own}
	maps.Copy(tagged, def.TaggedAddresses)
	tagged[berth.OverlayTag], def.TaggedAddresses = own, tagged
}

// addSwarmMeta tells `berth explain` on other hosts about the routing mesh and the container's overlays.
func (b *builder) addSwarmMeta(def *berth.ServiceDefinition, p Port) {
	if b.viaIngress(p) && len(def.Meta) < maxMetaPairs {
		def.Meta[serviceurl.MetaIngress] = "true"
	}
	var overlays []string
	for _, n := range b.net.Networks {
		tag := berth.NetworkTag(n.ID)
		if _, given := def.TaggedAddresses[tag]; given && n.Overlay() {
			overlays = append(overlays, tag)
		}
	}
	if len(overlays) > 0 && len(def.Meta) < maxMetaPairs {
		def.Meta[serviceurl.MetaOverlays] = cut(strings.Join(overlays, " "), maxMetaValue)
	}
}

// swarmEndpoint returns where checks reach port p of this very container, when its registered address is in an overlay
// or the routing mesh. It returns the zero Socket if there is no such place.
func (l *locator) swarmEndpoint(p Port) Socket {
	for _, n := range l.sharedNetworks() {
		if n.addressable() {
			return Socket{l.preferred(p, n.IPv4, n.IPv6), p}
		}
	}
	for _, bound := range l.widestFirst(l.net.Ports[p]) {
		if to := l.reachable(bound); to.IP.IsValid() && !(to.IP.IsLoopback() && l.host.bridged()) {
			return to
		}
	}
	if l.host.bridged() { // Docker keeps the containers of docker_gwbridge and of other bridges apart
		return Socket{}
	}
	if len(l.net.GatewayBridge) > 0 {
		return Socket{l.net.GatewayBridge[0], p}
	}
	for _, n := range l.net.Networks {
		if n.Driver == "bridge" && n.addressable() {
			return Socket{l.preferred(p, n.IPv4, n.IPv6), p}
		}
	}
	return Socket{}
}

// inOverlay reports whether ip is the container's address in an overlay that berth itself is not in.
func (l *locator) inOverlay(ip netip.Addr) bool {
	n := l.net.networkAt(ip)
	return n != nil && n.Overlay() && !l.host.inNetwork(*n)
}

// inSwarm reports whether the container is in an overlay network or the routing mesh.
func (l *locator) inSwarm() bool {
	return slices.ContainsFunc(l.net.Networks, func(n Network) bool { return n.Overlay() || n.RoutingMesh() })
}

// inMesh reports whether s may be a port of the routing mesh, which leads to any task of the service.
func (l *locator) inMesh(s Socket) bool {
	return !l.isOwn(s) && slices.ContainsFunc(l.net.Networks, Network.RoutingMesh)
}

// noSwarmEndpoint says why swarmEndpoint has no result.
func (l *locator) noSwarmEndpoint() string {
	why := "the engine shows no address of the container in docker_gwbridge, as with an internal overlay"
	if l.host.bridged() {
		why = "berth runs in a container that shares no network with it"
	}
	return "a network check cannot reach this container: " + why + "; use a HEALTHCHECK or SERVICE_CHECK_DOCKER"
}

// WithServiceLabels returns the labels of a task's container together with those of its service, if these have a key.
// A service without one is not meant for berth, and its labels for Traefik may hold secrets.
func WithServiceLabels(own, service map[string]string) (merged map[string]string, used bool) {
	for name := range service {
		if strings.HasPrefix(name, KeyPrefix) {
			merged = maps.Clone(service)
			maps.Copy(merged, own)
			return merged, true
		}
	}
	return own, false
}
