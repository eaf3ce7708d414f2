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
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"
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
func (c *call) redirect() {
	target, status := c.clean, http.StatusMovedPermanently
	if query := c.r.URL.RawQuery; query != "" {
		target += "?" + query
	}
	if !reads(c.r.Method) { // after a 301, clients send a GET and take its result for success
		status = http.StatusTemporaryRedirect
	}
	c.w.Header().Set("Location", target)
	c.w.Header().Set("Cache-Control", "no-store") // the name may be stored later
	c.w.reply(status, typeText, []byte("The path has an empty or dot segment: use "+c.clean+"\n"))
}

// nameLookups has the endpoints whose names are free text. Each function reports whether the name
// in the path counts as it is written. What the token may not read counts as missing, unless the
// endpoint tells the two apart anyway.
var nameLookups = map[string]func(*call) (bool, error){
	pathKV:                           hasKey,
	"/v1/agent/service/":             hasLocalServiceID,
	"/v1/agent/service/deregister/":  hasLocalServiceID,
	"/v1/agent/service/maintenance/": hasLocalServiceID,
	"/v1/agent/health/service/id/":   hasLocalServiceID,
	"/v1/agent/health/service/name/": hasLocalServiceName,
	"/v1/agent/check/deregister/":    hasLocalCheck,
	"/v1/agent/check/pass/":          hasLocalCheck,
	"/v1/agent/check/warn/":          hasLocalCheck,
	"/v1/agent/check/fail/":          hasLocalCheck,
	"/v1/agent/check/update/":        hasLocalCheck,
	"/v1/catalog/service/":           hasService,
	"/v1/health/service/":            hasService,
	"/v1/health/checks/":             hasService,
	"/v1/health/undrained/":          hasService,
	"/v1/agent/reach/":               hasService,
	"/v1/catalog/node/":              hasNode,
	"/v1/catalog/node-services/":     hasNode,
	"/v1/health/node/":               hasNode,
	"/v1/session/node/":              hasNode,
	"/v1/coordinate/node/":           hasNode,
	"/v1/agent/force-leave/":         hasMember,
	"/v1/operator/remove/":           hasMember,
	"/v1/query/":                     hasQuery,
	"/v1/event/fire/":                func(c *call) (bool, error) { return !strings.HasPrefix(c.tail, "/"), nil },
}

// takesAnyName reports whether an unclean path below e may be a name.
func takesAnyName(e *entry, method string) bool {
	return e != nil && nameLookups[e.path] != nil &&
		(method == http.MethodOptions || e.endpoint(method) != nil)
}

// unknownName calls respond unless lookup finds the name. It runs where the data is, and reports
// whether there was a response.
func (c *call) unknownName(lookup func(*call) (bool, error), respond func()) bool {
	known, err := false, c.resolve()
	if err == nil {
		known, err = lookup(c)
	}
	switch {
	case err != nil:
		c.fail(err)
	case !known:
		respond()
	}
	return err != nil || !known
}

// lookupOptions are for a read that does not block.
func (c *call) lookupOptions() berth.QueryOptions {
	return berth.QueryOptions{Consistency: c.opts.Consistency, Token: c.opts.Token}
}

func hasKey(c *call) (bool, error) {
	if !reads(c.r.Method) { // DELETE /v1/kv/$unset/?recurse must not delete every key
		return true, nil
	}
	if stored, err := hasStoredKey(c); stored || err != nil || c.opts.MinIndex == 0 {
		return stored, err
	}
	return awaitEitherKey(c)
}

func hasStoredKey(c *call) (bool, error) {
	if c.listsKeys() {
		keys, _, err := c.s.cfg.Store.KVKeys(c.ctx, c.tail, "", c.lookupOptions())
		return slices.ContainsFunc(keys, c.readsKey) && mayList(c) == nil, err
	}
	e, _, err := c.s.cfg.Store.KVGet(c.ctx, c.tail, c.lookupOptions())
	return e != nil && c.readsKey(e.Key), err
}

func hasLocalServiceID(c *call) (bool, error) { return localService(c, c.tail) != nil, nil }

func hasLocalServiceName(c *call) (bool, error) {
	return slices.ContainsFunc(c.s.cfg.Agent.Services(), func(s *berth.ServiceInstance) bool {
		return strings.EqualFold(s.Name, c.tail) && c.reads(acl.Service, s.Name)
	}), nil
}

func hasLocalCheck(c *call) (bool, error) {
	return slices.ContainsFunc(c.s.cfg.Agent.Checks(), func(check *berth.Check) bool {
		return strings.EqualFold(check.CheckID, c.tail)
	}), nil
}

func hasService(c *call) (bool, error) {
	entries, _, err := c.s.cfg.Store.Service(c.ctx, c.tail, c.lookupOptions())
	return slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool {
		return strings.EqualFold(e.Service.Name, c.tail) && c.readsOn(e.Node.Name, e.Service.Name)
	}), err
}

func hasNode(c *call) (bool, error) {
	n, _, err := c.s.cfg.Store.Node(c.ctx, c.tail, c.lookupOptions())
	return n != nil && c.reads(acl.Node, n.Node.Name), err
}

func hasMember(c *call) (bool, error) {
	members := slices.Concat(c.s.cfg.Store.Members(false), c.s.cfg.Store.Members(true))
	named := func(m berth.Member) bool { return m.Name == c.tail }
	return slices.ContainsFunc(members, named) && c.mayUse() == nil, nil
}

func hasQuery(c *call) (bool, error) {
	name := strings.TrimSuffix(strings.TrimSuffix(c.tail, "/execute"), "/explain")
	q, err := c.s.cfg.Store.QueryExplain(c.ctx, name)
	// The error is "not found". A template for all names would match a stray slash as well.
	return err == nil && q != nil && (q.Name != "" || name == strings.Trim(name, "/")), nil
}
