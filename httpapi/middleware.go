package httpapi

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/readindex"
	"berth/internal/text/plain"

	"github.com/hashicorp/go-metrics"
)

// Texts for paths that no endpoint has.
const (
	textUnknownV1   = "Invalid URL path: not a recognized HTTP API endpoint\n"
	textUnknownPath = "Invalid URL path: if attempting to use the HTTP API, ensure the path starts with '/v1/'\n"
	textUnprintable = "Invalid URL path: it has characters that cannot be printed, or that are not UTF-8; disable_http_unprintable_char_filter lets them through\n"
	textUIOff       = "Consul Agent: UI disabled. To enable, set ui_config.enabled=true in the agent configuration and restart."
)

// headerVia is set by agents on requests that they forward. From clients it is removed.
const headerVia = "X-Berth-Via"

// headerTarget is on requests that other agents have passed on to this one because of node=.
const headerTarget = "X-Berth-Target"

// writeTime is how long a write may run.
const writeTime = 60 * time.Second

// call is one request and what the middleware has found out about it. Only the request's
// goroutine uses it.
type call struct {
	s        *Server
	w        clientWriter
	r        *http.Request
	ctx      context.Context // ends with the request; that of a write does not end when the client disconnects
	endpoint *endpoint
	tail     string // the part of the path after the endpoint's path
	clean    string // the escaped path without empty and dot segments; "" if it has none
	form     form   // query parameters
	dc       string // another datacenter to ask; "" is this one
	opts     berth.QueryOptions
	secret   string      // the token that the client has sent, or that this agent has for clients without one
	rights   *acl.Rights // what it allows; set by judge
	maxStale time.Duration
	cached   bool
	local    bool // sent by a client, not by another agent over port 8300
	partial  bool // the token may not see all of the answer
	txn      *txn // set by prepareTxn
	forward  forwardWriter
	worker   worker
	decoded  int // bytes of JSON

	isStored func(*call) (bool, error) // set if the name in the path is unprintable
	lease    *readindex.Lease          // set while the replica stands in for the leader
}

// handler answers a request, on the agent where it has to run. DESIGN.md describes what it may return.
type handler func(c *call) (any, error)

// serve applies the rules that all requests share and runs the handler. local is false for
// requests that another agent forwards: that agent has already checked the client.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, local bool) {
	h := w.Header()
	if local { // the agent that forwards a request sets its own headers
		maps.Copy(h, s.headers)
	}
	c := &call{s: s, w: clientWriter{w, r}, r: r, ctx: r.Context(), local: local}
	found, tail := s.table.find(r.URL.Path)
	if !s.cfg.AllowUnprintable && !plain.Printable(r.URL.Path) {
		if c.isStored = storedNameLookup(found, r.Method, tail); c.isStored == nil {
			c.refuseUnprintable()
			return
		}
	}
	if local {
		if err := c.checkClient(); err != nil {
			c.fail(err)
			return
		}
	}
	if c.clean = cleanPath(r.URL); c.clean != "" && !takesAnyName(found, r.Method) {
		c.redirect()
		return
	}
	if found == nil {
		s.serveOther(c)
		return
	}
	if local && s.cfg.Measure != nil {
		defer s.measure(found, r.Method, time.Now())
	}
	c.tail = tail
	c.endpoint = found.endpoint(r.Method)
	for _, common := range s.common {
		h[common.name] = common.value
	}
	h["X-Consul-Default-Acl-Policy"] = valueAllow
	if s.cfg.Store.ACLMode() == berth.ACLDeny || s.cfg.DefaultPolicy == "deny" {
		h["X-Consul-Default-Acl-Policy"] = valueDeny
	}
	if err := c.admit(found); err != nil {
		c.fail(err)
		return
	}
	if r.Method == http.MethodOptions {
		h.Set("Allow", found.allow)
		if s.origins[r.Header.Get("Origin")] {
			h.Set("Access-Control-Allow-Methods", found.allow)
			h["Access-Control-Allow-Headers"] = r.Header["Access-Control-Request-Headers"]
		}
		c.w.reply(http.StatusOK, "", nil)
		return
	}
	var err error
	if c.form, err = parseForm(r.URL.RawQuery); err != nil {
		c.fail(berth.Invalid(err.Error()))
		return
	}
	c.runCounted()
}

// run places the request. If its place is here, run judges whether the token allows it, and answers.
// After an error nothing has been written.
func (c *call) run() error {
	if err := c.useSession(); err != nil {
		return err
	}
	if err := c.parseParams(); err != nil {
		return err
	}
	if c.tail == "" && c.endpoint.name != "" {
		return berth.Invalid("Missing " + c.endpoint.name)
	}
	if err := c.authorizeEndpoint(); err != nil {
		return err
	}
	if err := c.limitBody(); err != nil {
		return err
	}
	route := c.route()
	if c.endpoint.prepare != nil {
		if err := c.endpoint.prepare(c, &route); err != nil {
			return err
		}
	}
	if err := c.admitKeys(); err != nil {
		return err
	}
	if c.mayStandIn(route) && c.stoodIn() || c.forwarded(route) {
		return nil
	}
	if c.isStored != nil && c.unknownName(c.isStored, c.refuseUnprintable) {
		return nil
	}
	if c.clean != "" && c.unknownName(nameLookups[c.endpoint.path], c.redirect) {
		return nil
	}
	if err := c.judge(); err != nil {
		return err
	}
	if err := c.admitSessions(); err != nil {
		return err
	}
	if c.r.Method != http.MethodGet && c.r.Method != http.MethodHead {
		// A write is finished even if its client disconnects or the server stops.
		var cancel context.CancelFunc
		c.ctx, cancel = context.WithTimeout(context.WithoutCancel(c.ctx), writeTime)
		defer cancel()
		if name := writeTimers[c.endpoint.path]; name != nil && route.Leader {
			defer metrics.MeasureSince(name, time.Now())
		}
	}
	c.respond(c.endpoint.handle(c))
	return nil
}

// forwarded asks the store where the request must run. It returns true when another agent has
// answered it.
func (c *call) forwarded(route berth.Route) bool {
	switch c.endpoint.place {
	case onAgent:
		return false
	case onAgentOrDC:
		if route.Datacenter == "" {
			return false
		}
	case onLeaderOrAgent:
		if route.Datacenter == "" && !route.Leader {
			return false
		}
	case onNode:
		if route.Node == "" || c.arrived() || route.Datacenter == "" && strings.EqualFold(route.Node, c.s.cfg.Self.NodeName) {
			return false
		}
		if c.local && !reads(c.r.Method) {
			c.r.Header.Set(headerClient, c.clientAsSeenElsewhere().String())
		}
	}
	// The other agent must see the token that this agent has chosen.
	if c.secret != "" && c.header("X-Consul-Token") == "" {
		c.r.Header.Set("X-Consul-Token", c.secret)
	}
	c.rest()
	c.forward.clientWriter, c.forward.call = &c.w, c
	if c.r.Body != nil && c.r.Body != http.NoBody {
		c.r.Body = forwardBody{c.r.Body, c}
	}
	if !c.s.cfg.Store.Forward(&c.forward, c.r, route) {
		return false
	}
	c.countForward()
	if c.forward.empty {
		c.logForwardedEmpty()
	}
	c.w.writeDeadline(writeTimeout) // for what net/http has buffered
	if !c.forward.written {
		c.fail(berth.ErrClosed) // the store gave up, because this server stops or the client has disconnected
	}
	return true
}

// forwardWriter records whether another agent's answer was written. That agent may pause between the
// pieces of its answer.
type forwardWriter struct {
	*clientWriter
	call    *call
	written bool
	status  int
	size    int
	empty   bool // the body is an empty list
}

// WriteHeader implements http.ResponseWriter.
func (w *forwardWriter) WriteHeader(status int) {
	w.written, w.status = true, w.call.errorStatus(status)
	w.clientWriter.WriteHeader(w.status)
}

// Write implements http.ResponseWriter.
func (w *forwardWriter) Write(p []byte) (int, error) {
	w.written, w.empty = true, w.size == 0 && isEmptyList(p)
	w.size += len(p)
	defer w.writeDeadline(0)
	return w.clientWriter.Write(p)
}

// admit refuses blocked endpoints, writes from clients that may only read, and unsupported methods.
func (c *call) admit(found *entry) error {
	supported := c.endpoint != nil
	if !supported {
		c.endpoint = found.endpoints[0]
	}
	if c.endpoint.blocked != "" && (c.local || c.arrived()) {
		return httpError(http.StatusForbidden, c.endpoint.blocked)
	}
	if c.nameBlocked() && (c.local || c.arrived()) {
		return httpError(http.StatusForbidden, textBlocked)
	}
	if err := c.admitWriter(); err != nil {
		return err
	}
	if !supported && c.r.Method != http.MethodOptions {
		c.w.Header().Set("Allow", found.allow)
		return httpError(http.StatusMethodNotAllowed, "method "+c.r.Method+" not allowed")
	}
	return nil
}

// arrived tells whether node= of a request that another agent passed on has led here.
func (c *call) arrived() bool { return !c.local && c.r.Header[headerTarget] != nil }

// serveOther answers paths outside the table.
func (s *Server) serveOther(c *call) {
	path := c.r.URL.Path
	c.endpoint = &endpoint{}
	for _, p := range otherPaths {
		if c.local && strings.HasPrefix(path, p) && coveredBy(s.cfg.BlockEndpoints, p) {
			c.fail(httpError(http.StatusForbidden, textBlocked))
			return
		}
	}
	ui := s.cfg.UI
	if !s.cfg.UIForAll && !remoteAddr(c.r).IsLoopback() {
		ui = nil
	}
	entry := path == "/" || path == "/ui"
	switch {
	case entry && ui != nil:
		http.Redirect(&c.w, c.r, "/ui/", http.StatusMovedPermanently)
	case entry:
		c.w.reply(http.StatusOK, typeText, []byte(textUIOff))
	case ui != nil && strings.HasPrefix(path, uiPrefix):
		ui.ServeHTTP(&c.w, c.r)
	case s.cfg.Debug && strings.HasPrefix(path, pprofPrefix):
		serveProfile(c)
	case strings.Contains(path, "/v1/"):
		c.w.reply(http.StatusNotFound, typeText, []byte(textUnknownV1))
	default:
		c.w.reply(http.StatusNotFound, typeText, []byte(textUnknownPath))
	}
}
