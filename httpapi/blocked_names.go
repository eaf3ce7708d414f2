package httpapi

// Entries of http_config.block_endpoints that go on after the endpoint, such as /v1/kv/secret.
//
// The agent that the client asks refuses the request as a whole. Filtering the response would be
// up to the server that runs the request, which may be older or in another datacenter.

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"berth"
	"berth/httpapi/internal/kvapi"
	"berth/httpapi/internal/txnapi"
	"berth/httpapi/internal/web"
	"berth/internal/client"
	"berth/internal/text/servicename"
)

const (
	pathLogin          = client.PathLogin
	pathTxn            = "/v1/txn"
	pathSessionDestroy = "/v1/session/destroy/"
)

// belowEndpoint reports whether prefix continues an endpoint that takes a name.
func belowEndpoint(prefix string) bool {
	if _, name := newTable(endpoints()).find(prefix); name != "" {
		return true
	}
	return slices.ContainsFunc(absent(), func(a [2]string) bool {
		return strings.HasPrefix(prefix, strings.TrimSuffix(a[0], "/")+"/")
	})
}

// blockNames blocks the names that prefix covers, on its endpoint and on those with the same data.
// An endpoint whose requests do not tell which names they reach is blocked entirely.
func (t *table) blockNames(prefix string) {
	found, name := t.find(prefix)
	// /v1/agent/service/reg means the endpoint for registering, not service IDs.
	covered := func(e endpoint) bool { return coveredBy([]string{prefix}, e.path) }
	if name == "" || slices.ContainsFunc(t.rows, covered) {
		return
	}
	keys := found.path == kvapi.Path
	if keys {
		t.blockedKeys = append(t.blockedKeys, name)
	}
	for i := range t.rows {
		switch e := &t.rows[i]; {
		case keys && (e.path == kvapi.Path || e.path == pathTxn || e.path == pathSessionDestroy):
		// These check each request against blockedKeys.
		case e.path == found.path,
			e.reaches(found.path) && e.name != "" && e.name == found.endpoints[0].name:
			// The catalog ignores case.
			e.blockedNames = append(e.blockedNames, strings.ToLower(name))
		case e.reaches(found.path) && e.blocked == "":
			e.blocked = textReaches(prefix)
		}
	}
}

func textReaches(blocked string) string {
	return fmt.Sprintf("%s: it returns or changes the data of %s, which is blocked",
		textBlocked, blocked)
}

// nameBlocked reports whether the name in the path has a blocked prefix.
func (c *request) nameBlocked() bool {
	names, name := c.s.table.blockedKeys, c.Tail
	if c.row.path != kvapi.Path {
		if names = c.row.blockedNames; names != nil {
			name = strings.ToLower(name)
		}
	}
	return slices.ContainsFunc(names, func(p string) bool {
		return strings.HasPrefix(name, p) ||
			strings.EqualFold(c.row.name, "service name") && spellingBlocked(name, p)
	})
}

// spellingBlocked reports whether name is another spelling of a service that prefix blocks.
func spellingBlocked(name, prefix string) bool {
	label := servicename.Label(name)
	return strings.HasPrefix(label, prefix) ||
		strings.HasPrefix(servicename.AliasOfLabel(label), prefix) ||
		name != "" && name == servicename.AliasOfLabel(prefix)
}

// admitKeys refuses a client's request that reaches blocked keys from a parent or by its body.
func (c *request) admitKeys() error {
	if !c.Local {
		return nil
	}
	for _, prefix := range c.s.table.blockedKeys {
		if c.reachesKeys(prefix) {
			return web.StatusError(http.StatusForbidden, textReaches(kvapi.Path+prefix))
		}
		if len(c.endedSessions()) > 0 || c.Clean != "" && c.row.path == kvapi.Path && c.Opts.MinIndex > 0 {
			c.Request.Header.Add(kvapi.HeaderBlockedKeys, url.QueryEscape(prefix))
		}
	}
	return nil
}

func (c *request) reachesKeys(prefix string) bool {
	if ops := txnapi.Ops(&c.Call); ops != nil {
		return slices.ContainsFunc(ops, func(op berth.TxnOp) bool {
			if op.KV == nil {
				return false
			}
			key := op.KV.Entry.Key
			tree := op.KV.Verb == berth.KVGetTree || op.KV.Verb == berth.KVDeleteTree
			return strings.HasPrefix(key, prefix) || tree && strings.HasPrefix(prefix, key)
		})
	}
	rest, parent := strings.CutPrefix(prefix, c.Tail)
	switch {
	case c.row.path != kvapi.Path || !parent || c.Request.Method == http.MethodPut:
		return false
	case web.IsRead(c.Request.Method) && c.Form.Has("keys"):
		// A listing that cuts names within the prefix shows no more than the configuration does.
		separator := kvapi.Separator(&c.Call)
		return separator == "" || !strings.Contains(rest, separator)
	}
	return c.Form.Has("recurse")
}

// endedSessions returns the IDs of the sessions that the request destroys.
func (c *request) endedSessions() (ids []string) {
	if c.row.path == pathSessionDestroy {
		return []string{c.Tail}
	}
	for _, op := range txnapi.Ops(&c.Call) {
		if op.Session != nil {
			ids = append(ids, op.Session.Session.ID)
		}
	}
	return ids
}

// admitSessions refuses, on the leader, to destroy a session that holds a blocked key.
func (c *request) admitSessions() error {
	if web.IsRead(c.Request.Method) {
		return nil
	}
	for _, escaped := range c.Request.Header[kvapi.HeaderBlockedKeys] {
		prefix, err := url.QueryUnescape(escaped)
		if err != nil {
			return berth.Invalid(fmt.Sprintf("Invalid header %s: %v", kvapi.HeaderBlockedKeys, err))
		}
		entries, _, err := c.s.cfg.Store.KVList(c.Ctx, prefix, berth.QueryOptions{})
		if err != nil {
			return err
		}
		for _, id := range c.endedSessions() {
			held := func(e *berth.KVEntry) bool { return strings.EqualFold(e.Session, id) }
			if id != "" && slices.ContainsFunc(entries, held) {
				return web.StatusError(http.StatusForbidden, textReaches(kvapi.Path+prefix))
			}
		}
	}
	return nil
}
