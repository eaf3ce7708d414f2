package proxylabels

import (
	"cmp"
	"slices"
	"strings"
)

// Listener is a port of the host at which a container may be the proxy.
type Listener struct {
	Container string
	ID        string // of Container
	Image     string // without registry and tag
	Networks  string // their names, separated by blanks
	Address   string
	Port      int    // 0: any, because the container is in the host's network
	Inner     int    // the container's own port
	Backend   string // see berth.CheckDefinition.Backend
	ServiceID string // under which the port is registered, if it is
	Fault     string // why the container is not healthy; "" if it is
}

// MayBeProxy reports whether Route.Find can choose l.
func (l Listener) MayBeProxy() bool {
	return l.Port == 80 || l.Port == 443 || slices.Contains([]string{traefik, caddy, nginxProxy}, l.Image)
}

// ports returns those on which a proxy can serve the route, the likeliest first.
func (r Route) ports() []int {
	switch {
	case r.Port != 0:
		return []int{r.Port}
	case r.Scheme == schemeHTTP:
		return []int{80}
	case r.Scheme == "":
		return []int{80, 443}
	}
	return []int{443}
}

// fit says how likely a listener is a route's proxy. Lower is better.
type fit int

const (
	fitAll             fit = iota
	fitNetworkAndPort      // an image of the user's own
	fitImageAndNetwork     // on other ports, perhaps because a web server has the usual ones
	fitPort
	fitNone
)

func (r Route) fit(l Listener) fit {
	image, port := slices.Contains(r.proxies, l.Image), slices.Contains(r.ports(), l.Port)
	network := slices.ContainsFunc(strings.Fields(l.Networks), func(name string) bool { return slices.Contains(r.Networks, name) })
	switch {
	case image && (l.Port == 0 || network && port):
		return fitAll
	case network && port:
		return fitNetworkAndPort
	case image && network:
		return fitImageAndNetwork
	case port:
		return fitPort
	}
	return fitNone
}

// Find returns where the route's proxy listens. If no container fits, the result has none: the proxy may be a process.
//
// last is the previous result that had a Container, if any. A container that fits worse does not take its place, unless it
// has its name or its port. So another web server of the host is not taken for a proxy that has stopped.
func (r Route) Find(listeners []Listener, last Listener) Listener {
	ports := r.ports()
	candidates := slices.DeleteFunc(slices.Clone(listeners), func(l Listener) bool {
		return r.fit(l) == fitNone || r.fit(l) > r.fit(last) && l.Container != last.Container && l.Port != last.Port
	})
	if len(candidates) == 0 {
		taken := slices.ContainsFunc(listeners, func(l Listener) bool { return l.Port == ports[0] })
		if taken || slices.Contains(ports, last.Port) {
			return Listener{Address: last.Address, Port: last.Port, Inner: last.Inner}
		}
		return Listener{Port: ports[0]}
	}
	rank := func(port int) int {
		if i := slices.Index(ports, port); i >= 0 {
			return i
		}
		return len(ports)
	}
	best := slices.MinFunc(candidates, func(a, b Listener) int {
		return cmp.Or(cmp.Compare(r.fit(a), r.fit(b)), rank(a.Port)-rank(b.Port), rank(a.Inner)-rank(b.Inner),
			rank(a.Port%1000)-rank(b.Port%1000), // 8443 stands for 443
			cmp.Compare(a.Fault, b.Fault), a.Port-b.Port, cmp.Compare(a.Container, b.Container))
	})
	best.Port = cmp.Or(best.Port, ports[0])
	return best
}

// SchemeAt returns the scheme with which a client calls the route at l.
func (r Route) SchemeAt(l Listener) string {
	if l.Port == 443 || l.Inner == 443 {
		return cmp.Or(r.Scheme, schemeHTTPS)
	}
	return cmp.Or(r.Scheme, schemeHTTP)
}
