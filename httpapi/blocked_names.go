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
	"berth/internal/text/servicename"
)

const (
	pathKV             = "/v1/kv/"
	pathTxn            = "/v1/txn"
	pathSessionDestroy = "/v1/session/destroy/"

	// headerBlockedKeys carries the blocked key prefixes, escaped, to the leader. Only servers know
	// which keys the end of a session would release or delete. awaitEitherKey needs them too.
	headerBlockedKeys = "X-Berth-Blocked-Keys"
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
	keys := found.path == pathKV
	if keys {
		t.blockedKeys = append(t.blockedKeys, name)
	}
	for i := range t.rows {
		switch e := &t.rows[i]; {
		case keys && (e.path == pathKV || e.path == pathTxn || e.path == pathSessionDestroy):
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
func (c *call) nameBlocked() bool {
	names, name := c.s.table.blockedKeys, c.tail
	if c.endpoint.path != pathKV {
		if names = c.endpoint.blockedNames; names != nil {
			name = strings.ToLower(name)
		}
	}
	return slices.ContainsFunc(names, func(p string) bool {
		return strings.HasPrefix(name, p) ||
			strings.EqualFold(c.endpoint.name, "service name") && spellingBlocked(name, p)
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
func (c *call) admitKeys() error {
	if !c.local {
		return nil
	}
	for _, prefix := range c.s.table.blockedKeys {
		if c.reachesKeys(prefix) {
			return httpError(http.StatusForbidden, textReaches(pathKV+prefix))
		}
		if len(c.endedSessions()) > 0 || c.clean != "" && c.endpoint.path == pathKV && c.opts.MinIndex > 0 {
			c.r.Header.Add(headerBlockedKeys, url.QueryEscape(prefix))
		}
	}
	return nil
}

func (c *call) reachesKeys(prefix string) bool {
	if c.txn != nil {
		return slices.ContainsFunc(c.txn.ops, func(op berth.TxnOp) bool {
			if op.KV == nil {
				return false
			}
			key := op.KV.Entry.Key
			tree := op.KV.Verb == berth.KVGetTree || op.KV.Verb == berth.KVDeleteTree
			return strings.HasPrefix(key, prefix) || tree && strings.HasPrefix(prefix, key)
		})
	}
	rest, parent := strings.CutPrefix(prefix, c.tail)
	switch {
	case c.endpoint.path != pathKV || !parent || c.r.Method == http.MethodPut:
		return false
	case reads(c.r.Method) && c.form.has("keys"):
		// A listing that cuts names within the prefix shows no more than the configuration does.
		separator := keySeparator(c)
		return separator == "" || !strings.Contains(rest, separator)
	}
	return c.form.has("recurse")
}

// endedSessions returns the IDs of the sessions that the request destroys.
func (c *call) endedSessions() (ids []string) {
	if c.endpoint.path == pathSessionDestroy {
		return []string{c.tail}
	}
	if c.txn != nil {
		for _, op := range c.txn.ops {
			if op.Session != nil {
				ids = append(ids, op.Session.Session.ID)
			}
		}
	}
	return ids
}

// admitSessions refuses, on the leader, to destroy a session that holds a blocked key.
func (c *call) admitSessions() error {
	if reads(c.r.Method) {
		return nil
	}
	for _, escaped := range c.r.Header[headerBlockedKeys] {
		prefix, err := url.QueryUnescape(escaped)
		if err != nil {
			return berth.Invalid(fmt.Sprintf("Invalid header %s: %v", headerBlockedKeys, err))
		}
		entries, _, err := c.s.cfg.Store.KVList(c.ctx, prefix, berth.QueryOptions{})
		if err != nil {
			return err
		}
		for _, id := range c.endedSessions() {
			held := func(e *berth.KVEntry) bool { return strings.EqualFold(e.Session, id) }
			if id != "" && slices.ContainsFunc(entries, held) {
				return httpError(http.StatusForbidden, textReaches(pathKV+prefix))
			}
		}
	}
	return nil
}
