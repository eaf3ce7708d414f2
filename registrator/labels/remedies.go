package labels

import (
	"fmt"
	"slices"

	"berth"
)

// ignoreWorker begins the remedy for a container that publishes nothing.
const ignoreWorker = "If the container needs no name, such as a worker that shares a web service's labels, " +
	"set SERVICE_IGNORE=true. "

// adviseOnPorts gives the ports' reports the advice that depends on the rest of the container.
func (b *builder) adviseOnPorts() {
	onLoopback := len(b.out.Instances) == 0 &&
		slices.ContainsFunc(b.out.Ports, func(rep berth.PortReport) bool { return rep.Reason == reasonLoopback })
	for i := range b.out.Ports {
		b.out.Ports[i].Advice = b.adviseOnPort(&b.out.Ports[i], onLoopback)
	}
}

// adviseOnPort returns the advice for a port where that of its reason code would mislead, or else none. onLoopback
// says that the container serves only its own host.
func (b *builder) adviseOnPort(rep *berth.PortReport, onLoopback bool) berth.Advice {
	p, _ := ParsePort(rep.Port)
	name := b.keys.find(p, "name")
	switch {
	case rep.Reason == reasonIgnored:
		if st := b.keys.find(p, "ignore"); !b.c.ownerSets(st.name, st.label) {
			overridden := name != nil && b.labelAsksFor(p) && b.c.ownerSets(name.name, name.label)
			return berth.Advice{Title: "Left out by the image's " + st.name, OnPurpose: !overridden,
				Remedy: "To register the container, give it the label " + st.name + " with an empty value. " +
					"To leave it out, give it no name."}
		}
	case rep.Reason == reasonLoopback && !b.labelAsksFor(p):
		a := berth.Advice{Title: advices[reasonLoopback].Title, OnPurpose: true,
			Remedy: "berth leaves out a port that is bound to a loopback address, since other hosts cannot reach it."}
		if name != nil && !name.scope.general() && b.c.ownerSets(name.name, name.label) {
			a.OnPurpose = false
			a.Remedy += " If it is for this host alone, remove the variable " + name.name + "."
		}
		return a
	case rep.Detail == onlyIPv4Detail:
		return berth.Advice{Title: advices[reasonNoAddress].Title, Remedy: "Publish the port on the host's IPv6 address.",
			Try: fmt.Sprintf("docker run -p '[%s]:%d:%s' ...", b.host.IPv6, p.Number, p)}
	case rep.Reason != reasonNotPublished:
	case len(b.net.Wanted[p]) > 0 && b.onlyInternalNetworks():
		return berth.Advice{Title: "The container is only in an internal network",
			Remedy: "Add the container to a network without `internal: true`, which also lets it reach the outside. " +
				"If only its own network calls it, set SERVICE_IGNORE=true."}
	case !b.labelAsksFor(p) && (name == nil || name.scope.general()) && onLoopback:
		return berth.Advice{Title: advices[reasonNotPublished].Title, OnPurpose: true,
			Remedy: "berth leaves it out, like the container's ports on a loopback address."}
	case len(b.publishedPorts()) == 0 && len(b.out.Instances) == 0:
		a := advice(reasonNotPublished, b.c.Name, rep.Port)
		a.Remedy = ignoreWorker + "Otherwise publish the port on the host's private address. " + useOwnAddress
		return a
	}
	return berth.Advice{}
}

// labelAsksFor reports whether a label wants p registered. A name for all ports is satisfied by any of them.
func (b *builder) labelAsksFor(p Port) bool {
	name := b.keys.find(p, "name")
	return b.keys.general("ports") != "" ||
		name != nil && name.label && name.value != "" && (!name.scope.general() || len(b.out.Instances) == 0)
}

// onlyInternalNetworks reports whether the container's networks are all cut off from the host, so that -p has no effect.
func (l *locator) onlyInternalNetworks() bool {
	return len(l.net.Networks) > 0 && !slices.ContainsFunc(l.net.Networks, func(n Network) bool { return !n.Internal })
}
