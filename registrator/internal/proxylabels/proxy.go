package proxylabels

import (
	"cmp"
	"slices"
)

// Listener is a port of the host at which a container may be the proxy.
type Listener struct {
	Container string
	Image     string // without registry and tag
	Address   string
	Port      int    // 0: any, because the container is in the host's network
	Inner     int    // the container's own port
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

// Find returns where the route's proxy listens. That is a container of the proxy's image, on whatever ports, or else the
// container that has the route's port. Without either, the result has no Container: the proxy may be a process.
//
// last is the previous result that had a Container, if any. It keeps another web server of the host from being taken for a
// proxy that has stopped.
func (r Route) Find(listeners []Listener, last Listener) Listener {
	ports := r.ports()
	candidates := slices.DeleteFunc(slices.Clone(listeners), func(l Listener) bool { return !slices.Contains(r.proxies, l.Image) })
	if len(candidates) == 0 {
		if last.Port != 0 {
			ports = []int{last.Port}
		}
		candidates = slices.DeleteFunc(slices.Clone(listeners), func(l Listener) bool { return !slices.Contains(ports, l.Port) })
	}
	if len(candidates) == 0 {
		return Listener{Address: last.Address, Port: ports[0], Inner: last.Inner}
	}
	rank := func(port int) int {
		if i := slices.Index(ports, port); i >= 0 {
			return i
		}
		return len(ports)
	}
	best := slices.MinFunc(candidates, func(a, b Listener) int {
		return cmp.Or(rank(a.Port)-rank(b.Port), rank(a.Inner)-rank(b.Inner),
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
