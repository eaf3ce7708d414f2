package labels

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// mappings are the ports that a container publishes, against which the ports in its settings are checked.
type mappings struct {
	published []Port        // the container's, sorted
	inner     map[Port]Port // by the host's port
}

func (l *locator) mappings() *mappings {
	if l.mapped != nil {
		return l.mapped
	}
	m := &mappings{inner: map[Port]Port{}}
	if l.mapped = m; l.net.kind() == "host" { // Docker ignores -p there
		return m
	}
	set := map[Port]bool{}
	for _, bindings := range []map[Port][]Socket{l.net.Wanted, l.net.Ports, l.ingress()} {
		for _, p := range slices.SortedFunc(maps.Keys(bindings), Port.compare) {
			for _, s := range bindings[p] {
				set[p], m.inner[Port{s.Port.Number, p.Proto}] = true, p
			}
		}
	}
	m.published = sortedPorts(set)
	return m
}

func (l *locator) publishedPorts() []Port { return l.mappings().published }

// ownsPort reports whether the container exposes or publishes a port of sc.
func (l *locator) ownsPort(sc scope) bool {
	return !sc.general() && (slices.ContainsFunc(l.c.Exposed, sc.covers) || slices.ContainsFunc(l.publishedPorts(), sc.covers))
}

// innerScope returns the container's ports, if sc names only the host's side of their mapping.
func (l *locator) innerScope(sc scope) (inner scope, isHosts bool) {
	m := l.mappings()
	if sc.general() || slices.ContainsFunc(m.published, sc.covers) {
		return sc, false
	}
	for _, proto := range protocols {
		lo, first := m.inner[Port{sc.lo, proto}]
		hi, last := m.inner[Port{sc.hi, proto}]
		if first && last && lo.Number <= hi.Number && (sc.proto == "" || sc.proto == proto) {
			return scope{lo.Number, hi.Number, sc.proto}, true
		}
	}
	return sc, false
}

// atOwnAddress reports whether an instance is registered with an address of the container.
func (l *locator) atOwnAddress(in *Instance) bool {
	return l.net.networkAt(ParseAddr(in.Definition.Address)) != nil
}

// connectValue returns the value with which a TCP or UDP check of in reaches the port that the user means, on either
// side of its mapping; "" if the container has no such port.
func (l *locator) connectValue(in *Instance, p Port) string {
	if !l.hasPort(p) {
		p = l.mappings().inner[p]
	}
	fixed := slices.IndexFunc(l.net.Wanted[p], func(s Socket) bool { return s.Port.Number > 0 })
	switch {
	case p.Number == 0:
		return ""
	case p.Number == in.port.Number:
		return "true"
	case l.net.kind() == "host", l.atOwnAddress(in):
		return strconv.Itoa(p.Number)
	case fixed >= 0:
		return strconv.Itoa(l.net.Wanted[p][fixed].Port.Number)
	}
	return "$CONTAINER_IP:" + strconv.Itoa(p.Number)
}

// reportPortList reports a key PORTS that has ports of the host.
func (b *builder) reportPortList() {
	st := b.keys.find(Port{}, "ports")
	if st == nil {
		return
	}
	items, why := splitList(st.value), ""
	for i, item := range items {
		numbers, proto, _ := strings.Cut(strings.TrimSpace(item), "/")
		lo, hi, _ := parseRange(numbers)
		sc := scope{lo, hi, strings.ToLower(proto)}
		if inner, isHosts := b.innerScope(sc); isHosts && !b.servesAtHost(sc) {
			items[i], why = inner.String(), sc.String()+" is the host's port"
			b.forgetPorts(sc)
		}
	}
	if why != "" {
		b.keys.correct(st, why, st.rewritten(st.name, strings.Join(items, ",")))
	}
}

// servesAtHost reports whether an instance has a port of sc with an address outside the container. A key can give it
// that, and then the host's port is the right one.
func (b *builder) servesAtHost(sc scope) bool {
	return slices.ContainsFunc(b.out.Instances, func(in Instance) bool {
		return sc.covers(in.port) && !b.atOwnAddress(&in)
	})
}
