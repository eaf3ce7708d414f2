package proxylabels

import (
	"cmp"
	"net"
	"slices"
	"strconv"
)

// Target is a port of the host at which a name may be served.
type Target struct {
	Address   string
	Port      int
	TLS       bool   `json:",omitempty"`
	Usual     bool   `json:",omitempty"` // a browser goes to this port
	Container string `json:",omitempty"` // "": a process, if anything
	ID        string `json:",omitempty"` // of Container
	Fault     string `json:"-"`          // see Listener
}

// HostPort returns the address to dial.
func (t Target) HostPort() string { return net.JoinHostPort(t.Address, strconv.Itoa(t.Port)) }

// Scheme returns http or https.
func (t Target) Scheme() string {
	if t.TLS {
		return schemeHTTPS
	}
	return schemeHTTP
}

// BySNI reports whether the proxy picks the route by the TLS handshake, and not by the Host header.
func (r Route) BySNI() bool { return r.Scheme == schemeTLS }

// targets returns where to ask for the route on a host with this address. The usual ports come first. The others only
// tell which host is best for a name that nothing else serves, and its URL.
func (r Route) targets(listeners []Listener, host string) (list []Target) {
	add := func(l Listener, port int, tls, usual bool) {
		t := Target{cmp.Or(l.Address, host), port, tls, usual, l.Container, l.ID, l.Fault}
		if !slices.ContainsFunc(list, func(o Target) bool { return o.HostPort() == t.HostPort() }) {
			list = append(list, t)
		}
	}
	listeners = slices.SortedStableFunc(slices.Values(listeners), func(a, b Listener) int {
		// A published port comes before one that a container in the host's network may have.
		return cmp.Or(b.Port-a.Port, cmp.Compare(a.Fault, b.Fault), cmp.Compare(r.fit(a), r.fit(b)))
	})
	usual := []int{443}
	if r.Scheme == schemeHTTP {
		usual = append(usual, 80)
	}
	for _, port := range usual {
		for _, l := range listeners {
			if l.Port == port || l.Port == 0 && r.fit(l) == fitAll {
				add(l, port, port == 443, true)
			}
		}
		add(Listener{}, port, port == 443, true)
	}
	for _, l := range listeners {
		if slices.Contains(r.ports(), l.Inner) && r.fit(l) != fitNone {
			add(l, l.Port, r.SchemeAt(l) != schemeHTTP, false)
		}
	}
	if likeliest := r.Find(listeners, Listener{}); likeliest.Container != "" || likeliest.Port == 80 {
		add(likeliest, likeliest.Port, r.SchemeAt(likeliest) != schemeHTTP, false)
	}
	return list
}

// listener returns what has the target's port now.
func (t Target) listener(listeners []Listener) Listener {
	found := slices.DeleteFunc(slices.Clone(listeners), func(l Listener) bool {
		if l.Container == t.Container { // its address may have changed with the host's
			return l.Port != t.Port && l.Port != 0
		}
		return l.Port != t.Port || l.Address != t.Address
	})
	if len(found) == 0 {
		return Listener{Address: t.Address, Port: t.Port}
	}
	l := slices.MinFunc(found, func(a, b Listener) int { return cmp.Compare(a.Fault, b.Fault) })
	l.Port = t.Port
	return l
}
