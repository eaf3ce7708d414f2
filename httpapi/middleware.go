package httpapi

import (
	"context"
	"maps"
	"net/http"
	"strings"
	"time"

	"berth"
	"berth/httpapi/internal/web"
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

// Values of X-Consul-Default-Acl-Policy, which responses share.
var (
	valueAllow = []string{"allow"}
	valueDeny  = []string{"deny"}
)

// writeTime is how long a write may run.
const writeTime = 60 * time.Second

// request is a call on its way through the middleware. Handlers get only the call.
type request struct {
	web.Call
	s        *Server
	row      *endpoint
	forward  forwardWriter
	isStored func(*web.Call) (bool, error) // set if the name in the path is unprintable
}

// use sets the endpoint of the request.
func (c *request) use(row *endpoint) { c.row, c.Endpoint = row, &row.rules }

// serve applies the rules that all requests share and runs the handler. local is false for
// requests that another agent forwards: that agent has already checked the client.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, local bool) {
	h := w.Header()
	if local { // the agent that forwards a request sets its own headers
		maps.Copy(h, s.headers)
	}
	c := &request{s: s}
	c.Begin(s.shared, w, r, local)
	found, tail := s.table.find(r.URL.Path)
	if !s.cfg.AllowUnprintable && !plain.Printable(r.URL.Path) {
		if c.isStored = s.storedNameLookup(found, r.Method, tail); c.isStored == nil {
			c.refuseUnprintable()
			return
		}
	}
	if local {
		if err := c.checkClient(); err != nil {
			c.Fail(err)
			return
		}
	}
	if c.Clean = cleanPath(r.URL); c.Clean != "" && !s.takesAnyName(found, r.Method) {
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
	c.Tail = tail
	h["Vary"] = s.vary
	if s.cfg.TranslateWANAddrs && c.RequestHeader(web.HeaderVia) == "" { // only the queried agent's setting counts
		h.Set("X-Consul-Translate-Addresses", "true")
		r.Header.Set(web.HeaderTranslate, s.cfg.Self.Datacenter)
	}
	h["X-Consul-Default-Acl-Policy"] = valueAllow
	if s.cfg.Store.ACLMode() == berth.ACLDeny || s.cfg.DefaultPolicy == "deny" {
		h["X-Consul-Default-Acl-Policy"] = valueDeny
	}
	if err := c.admit(found); err != nil {
		c.Fail(err)
		return
	}
	if r.Method == http.MethodOptions {
		h.Set("Allow", found.allow)
		if s.origins[r.Header.Get("Origin")] {
			h.Set("Access-Control-Allow-Methods", found.allow)
			h["Access-Control-Allow-Headers"] = r.Header["Access-Control-Request-Headers"]
		}
		c.Writer.Reply(http.StatusOK, "", nil)
		return
	}
	var err error
	if c.Form, err = web.ParseForm(r.URL.RawQuery); err != nil {
		c.Fail(berth.Invalid(err.Error()))
		return
	}
	c.runCounted()
}

// run places the request. If its place is here, run judges whether the token allows it, and answers.
// After an error nothing has been written.
func (c *request) run() error {
	if err := c.s.handlers.login.UseSession(&c.Call); err != nil {
		return err
	}
	if err := c.ParseParams(); err != nil {
		return err
	}
	if c.Tail == "" && c.row.name != "" {
		return berth.Invalid("Missing " + c.row.name)
	}
	if err := c.authorizeEndpoint(); err != nil {
		return err
	}
	if err := c.LimitBody(); err != nil {
		return err
	}
	route := c.route()
	if c.row.prepare != nil {
		if err := c.row.prepare(&c.Call, &route); err != nil {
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
	if c.Clean != "" && c.unknownName(c.s.nameLookups[c.row.path], c.redirect) {
		return nil
	}
	if err := c.Authorize(); err != nil {
		return err
	}
	if err := c.admitSessions(); err != nil {
		return err
	}
	if c.Request.Method != http.MethodGet && c.Request.Method != http.MethodHead {
		// A write is finished even if its client disconnects or the server stops.
		var cancel context.CancelFunc
		c.Ctx, cancel = context.WithTimeout(context.WithoutCancel(c.Ctx), writeTime)
		defer cancel()
		if name := writeTimers[c.row.path]; name != nil && route.Leader {
			defer metrics.MeasureSince(name, time.Now())
		}
	}
	v, err := c.row.handle(&c.Call)
	if c.misplaced(err) {
		if c.forwarded(route) {
			return nil
		}
		c.Opts.MaxWait, c.MaxStale = time.Nanosecond, 0 // this is its place again, and it waits no further
		v, err = c.row.handle(&c.Call)
	}
	c.Respond(v, err)
	return nil
}

// admit refuses blocked endpoints, writes from clients that may only read, and unsupported methods.
func (c *request) admit(found *entry) error {
	row := found.endpoint(c.Request.Method)
	supported := row != nil
	if !supported {
		row = found.endpoints[0]
	}
	c.use(row)
	if c.row.blocked != "" && (c.Local || c.Arrived()) {
		return web.StatusError(http.StatusForbidden, c.row.blocked)
	}
	if c.nameBlocked() && (c.Local || c.Arrived()) {
		return web.StatusError(http.StatusForbidden, textBlocked)
	}
	if err := c.admitWriter(); err != nil {
		return err
	}
	if !supported && c.Request.Method != http.MethodOptions {
		c.Writer.Header().Set("Allow", found.allow)
		return web.StatusError(http.StatusMethodNotAllowed, "method "+c.Request.Method+" not allowed")
	}
	return nil
}

// serveOther answers paths outside the table.
func (s *Server) serveOther(c *request) {
	path := c.Request.URL.Path
	c.use(&endpoint{})
	for _, p := range otherPaths {
		if c.Local && strings.HasPrefix(path, p) && coveredBy(s.cfg.BlockEndpoints, p) {
			c.Fail(web.StatusError(http.StatusForbidden, textBlocked))
			return
		}
	}
	ui := s.cfg.UI
	if !s.cfg.UIForAll && !web.RemoteAddr(c.Request).IsLoopback() {
		ui = nil
	}
	entry := path == "/" || path == "/ui"
	switch {
	case entry && ui != nil:
		http.Redirect(&c.Writer, c.Request, "/ui/", http.StatusMovedPermanently)
	case entry:
		c.Writer.Reply(http.StatusOK, web.TypeText, []byte(textUIOff))
	case ui != nil && strings.HasPrefix(path, uiPrefix):
		ui.ServeHTTP(&c.Writer, c.Request)
	case s.cfg.Debug && strings.HasPrefix(path, pprofPrefix):
		serveProfile(c)
	case strings.Contains(path, "/v1/"):
		c.Writer.Reply(http.StatusNotFound, web.TypeText, []byte(textUnknownV1))
	default:
		c.Writer.Reply(http.StatusNotFound, web.TypeText, []byte(textUnknownPath))
	}
}

// runCounted is run within the limits of waiting and of computing requests.
func (c *request) runCounted() {
	if c.Local && c.waits() {
		done, err := c.s.limiter.AdmitWaiting(&c.Writer, c.Request)
		if err != nil {
			c.Fail(err)
			return
		}
		defer done()
	}
	defer c.Rest()
	if err := c.run(); err != nil {
		c.Fail(err)
	}
}

// waits reports whether a request may hold its connection for minutes.
func (c *request) waits() bool {
	if c.Request.Method != http.MethodGet {
		return false
	}
	index := c.Form.Get("index")
	return c.row.endless || index != "" && index != "0" || c.Form.Get("hash") != ""
}

// varyHeader is the value of Vary in every endpoint's responses.
func varyHeader(c *Config) []string {
	if len(c.AllowedOrigins) > 0 {
		return []string{"Accept-Encoding, Origin"}
	}
	return []string{"Accept-Encoding"}
}
