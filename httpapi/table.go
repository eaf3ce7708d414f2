package httpapi

import (
	"berth/httpapi/internal/web"
	"berth/internal/acl"

	"net/http"
	"slices"
	"strings"

	"berth"
)

// endpoint is one row of the table.
type endpoint struct {
	path    string // exact; one that ends in a slash also stands for all paths below it, and for itself without the slash
	methods string // separated by commas, in the order of the Allow header
	place   web.Placement
	need    web.Need // what the client's token must allow
	handle  web.Handler
	name    string // what must follow the path, for the error when nothing does; "" when nothing has to

	// also names further paths, separated by commas, whose data this endpoint returns or changes.
	// It is blocked when one of them is.
	also string

	alsoNeeds string // for the reference: a further permission that the handler checks

	prepare   func(c *web.Call, to *berth.Route) error // runs on the agent that was asked, before the request is placed
	limit     web.BodyLimit
	tenancy   web.Tenancy
	effective bool // the answer has the header X-Consul-Effective-Consistency
	discovery bool // discovery_max_stale applies
	live      bool // ?live applies
	cacheable bool // ?cached applies
	endless   bool // the response goes on until the client disconnects
	ttlUpdate bool // it may use a spare connection, see package connlimit
	binary    bool // an empty answer to PUT has the type application/octet-stream

	incremental bool // what a blocking query returns depends on when the agent loaded its state

	rules web.Endpoint // the columns that a call needs; set by newTable

	blocked      string   // error text when the configuration blocks the endpoint
	blockedNames []string // prefixes of the name in the path that the configuration blocks
}

// needs returns the need for a permission.
func needs(s web.Scope, what acl.Resource, level acl.Level) web.Need {
	return web.Need{Scope: s, What: what, Level: level}
}

// noNeed is for endpoints that every client may use.
var noNeed = web.Need{Scope: web.Nothing}

// reaches tells whether path is one of those in also.
func (p *endpoint) reaches(path string) bool {
	return slices.Contains(strings.Split(p.also, ","), path)
}

// entry has the endpoints of one path, one for each set of methods.
type entry struct {
	path      string
	allow     string // value of the Allow header
	endpoints []*endpoint
	samples   apiSamples
}

// endpoint finds the endpoint for a method; nil when the path does not support it. HEAD is
// supported wherever GET is.
func (e *entry) endpoint(method string) *endpoint {
	if method == http.MethodHead {
		method = http.MethodGet
	}
	for _, p := range e.endpoints {
		for m := range strings.SplitSeq(p.methods, ",") {
			if m == method {
				return p
			}
		}
	}
	return nil
}

// table finds endpoints by path. It does not change after newTable and block.
type table struct {
	rows     []endpoint
	exact    map[string]*entry
	prefixes map[string]*entry // paths that end in a slash
	depth    int               // most slashes in a prefix

	blockedKeys []string // prefixes of keys that the configuration blocks
}

func newTable(rows []endpoint) *table {
	t := &table{rows: rows, exact: make(map[string]*entry), prefixes: make(map[string]*entry)}
	for i := range rows {
		p := &rows[i]
		p.rules = web.Endpoint{Path: p.path, Place: p.place, Need: p.need, Limit: p.limit, Tenancy: p.tenancy,
			Effective: p.effective, Discovery: p.discovery, Live: p.live, Cacheable: p.cacheable, Binary: p.binary}
		m := t.exact
		if strings.HasSuffix(p.path, "/") {
			m = t.prefixes
			t.depth = max(t.depth, strings.Count(p.path, "/"))
		}
		e := m[p.path]
		if e == nil {
			e = &entry{path: p.path, allow: http.MethodOptions, samples: newAPISamples(p.path)}
			m[p.path] = e
		}
		e.endpoints = append(e.endpoints, p)
		e.allow += "," + p.methods
	}
	return t
}

// find returns the entry for a path, or nil, and the part of the path after a prefix. An exact path
// comes before prefixes, and a longer prefix before a shorter one.
func (t *table) find(path string) (e *entry, tail string) {
	if e := t.exact[path]; e != nil {
		return e, ""
	}
	slashes := 0
	for i := 0; i < len(path) && slashes < t.depth; i++ {
		if path[i] != '/' {
			continue
		}
		slashes++
		if p := t.prefixes[path[:i+1]]; p != nil {
			e, tail = p, path[i+1:]
		}
	}
	if e == nil {
		e = t.prefixes[path+"/"]
	}
	return e, tail
}

func (s *Server) updatesTTL(r *http.Request) bool {
	found, _ := s.table.find(r.URL.Path)
	if found == nil {
		return false
	}
	p := found.endpoint(r.Method)
	return p != nil && p.ttlUpdate
}
