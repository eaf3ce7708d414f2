package httpapi

import (
	"net"
	"net/http"

	"berth/httpapi/internal/web"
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
		rows = append(rows, Endpoint{p.path, p.methods, p.also, p.need.Scope != web.Undeclared, p.need.Scope == web.Nothing, p.place == web.OnNode})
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
func (s *Server) ServeOn(l net.Listener) {
	s.listeners = append(s.listeners, s.limiter.Listener(l, false))
}

// LimitOpenFiles makes a server that does not run yet assume an RLIMIT_NOFILE.
func (s *Server) LimitOpenFiles(n int) { s.limiter = s.newLimiter(n) }
