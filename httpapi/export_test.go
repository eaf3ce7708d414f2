package httpapi

import (
	"net"
	"net/http"
)

// Endpoint is a row of the table as tests see it.
type Endpoint struct {
	Path, Methods, Also string
	Declared, Free      bool // its need is declared; it needs nothing
	OnNode              bool // node= names the agent that answers
}

// Endpoints lists the table's rows.
func Endpoints() (rows []Endpoint) {
	for _, p := range endpoints() {
		rows = append(rows, Endpoint{p.path, p.methods, p.also, p.need.scope != undeclared, p.need.scope == nothing, p.place == onNode})
	}
	return rows
}

var exported = newTable(endpoints())

// EndpointOf is the table's row that answers a request; its Path is "" when none does.
func EndpointOf(r *http.Request) Endpoint {
	if e, _ := exported.find(r.URL.Path); e != nil {
		if p := e.endpoint(r.Method); p != nil {
			return Endpoint{Path: p.path, Methods: p.methods}
		}
	}
	return Endpoint{}
}

// ServeOn makes a server serve on a listener of a test's own.
func (s *Server) ServeOn(l net.Listener) { s.listeners = append(s.listeners, s.limitConns(l, false)) }

// LimitOpenFiles makes a server that does not run yet assume an RLIMIT_NOFILE.
func (s *Server) LimitOpenFiles(n int) { s.descriptors = newDescriptors(n) }

// CachedBytes is the memory that cached answers take.
func (s *Server) CachedBytes() int {
	s.health.mu.RLock()
	defer s.health.mu.RUnlock()
	n := 0
	for k, a := range s.health.answers {
		n += a.size(k)
	}
	if n != s.health.bytes {
		panic("the sum of the sizes is wrong")
	}
	return n
}
