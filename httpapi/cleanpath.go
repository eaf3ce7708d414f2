package httpapi

// Paths with empty or dot segments, such as /v1/kv//shop/.
//
// Consul redirects them all. berth does too, unless the path names something that is stored under
// just that name. A path is never rewritten in place: the client's next request passes
// block_endpoints and ACLs like any other.

import (
	"net/http"
	"net/url"
	"path"
	"strings"

	"berth/httpapi/internal/kvapi"
	"berth/httpapi/internal/web"
)

// cleanPath returns the escaped, clean form of u's path, or "" if it is clean. An escaped slash or
// dot is part of a name.
func cleanPath(u *url.URL) string {
	if !strings.Contains(u.Path, "//") && !strings.Contains(u.Path, "/.") {
		return ""
	}
	given := u.EscapedPath()
	clean := path.Clean("/" + given)
	if strings.HasSuffix(given, "/") && clean != "/" {
		clean += "/"
	}
	if clean == given {
		return ""
	}
	return clean
}

// redirect sends the client to the clean path.
func (c *request) redirect() {
	target, status := c.Clean, http.StatusMovedPermanently
	if query := c.Request.URL.RawQuery; query != "" {
		target += "?" + query
	}
	if !web.IsRead(c.Request.Method) { // after a 301, clients send a GET and take its result for success
		status = http.StatusTemporaryRedirect
	}
	c.Writer.Header().Set("Location", target)
	c.Writer.Header().Set("Cache-Control", "no-store") // the name may be stored later
	c.Writer.Reply(status, web.TypeText, []byte("The path has an empty or dot segment: use "+c.Clean+"\n"))
}

// nameLookups has the endpoints whose names are free text. Each function reports whether the name
// in the path counts as it is written. What the token may not read counts as missing, unless the
// endpoint tells the two apart anyway.
func (h *handlers) nameLookups() map[string]func(*web.Call) (bool, error) {
	return map[string]func(*web.Call) (bool, error){
		kvapi.Path:                       h.kv.HasKey,
		"/v1/agent/service/":             h.agent.HasServiceID,
		"/v1/agent/service/deregister/":  h.agent.HasServiceID,
		"/v1/agent/service/maintenance/": h.agent.HasServiceID,
		"/v1/agent/health/service/id/":   h.agent.HasServiceID,
		"/v1/agent/health/service/name/": h.agent.HasServiceName,
		"/v1/agent/check/deregister/":    h.agent.HasCheck,
		"/v1/agent/check/pass/":          h.agent.HasCheck,
		"/v1/agent/check/warn/":          h.agent.HasCheck,
		"/v1/agent/check/fail/":          h.agent.HasCheck,
		"/v1/agent/check/update/":        h.agent.HasCheck,
		"/v1/catalog/service/":           h.catalog.HasService,
		"/v1/health/service/":            h.catalog.HasService,
		"/v1/health/checks/":             h.catalog.HasService,
		"/v1/health/undrained/":          h.catalog.HasService,
		"/v1/agent/reach/":               h.catalog.HasService,
		"/v1/catalog/node/":              h.catalog.HasNode,
		"/v1/catalog/node-services/":     h.catalog.HasNode,
		"/v1/health/node/":               h.catalog.HasNode,
		"/v1/session/node/":              h.catalog.HasNode,
		"/v1/coordinate/node/":           h.catalog.HasNode,
		"/v1/agent/force-leave/":         h.agent.HasMember,
		"/v1/operator/remove/":           h.agent.HasMember,
		"/v1/query/":                     h.query.HasQuery,
		"/v1/event/fire/":                func(c *web.Call) (bool, error) { return !strings.HasPrefix(c.Tail, "/"), nil },
	}
}

// takesAnyName reports whether an unclean path below e may be a name.
func (s *Server) takesAnyName(e *entry, method string) bool {
	return e != nil && s.nameLookups[e.path] != nil &&
		(method == http.MethodOptions || e.endpoint(method) != nil)
}

// unknownName calls respond unless lookup finds the name. It runs where the data is, and reports
// whether there was a response.
func (c *request) unknownName(lookup func(*web.Call) (bool, error), respond func()) bool {
	known, err := false, c.ResolveToken()
	if err == nil {
		known, err = lookup(&c.Call)
	}
	switch {
	case err != nil:
		c.Fail(err)
	case !known:
		respond()
	}
	return err != nil || !known
}
