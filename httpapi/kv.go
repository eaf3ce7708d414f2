package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"berth"
	"berth/internal/acl"
	"berth/internal/limits"
)

// kvMissing is the answer for a key or prefix that does not exist.
var kvMissing = &reply{status: http.StatusNotFound}

// kvGet answers GET /v1/kv/<key>.
func kvGet(c *call) (any, error) {
	switch {
	case c.form.has("keys"):
		return kvKeys(c)
	case c.form.has("recurse"):
		return kvRecurse(c)
	case c.tail == "":
		return nil, berth.Invalid("Missing key name")
	}
	if err := c.may(acl.Key, acl.Read, c.tail); err != nil {
		return nil, err
	}
	e, err := readBy(c, c.s.cfg.Store.KVGet, c.tail)
	if err == nil && c.opts.MinIndex > 0 { // the token may allow less than when the wait began
		err = c.may(acl.Key, acl.Read, c.tail)
	}
	switch {
	case err != nil:
		return nil, err
	case e == nil:
		return kvMissing, nil
	case !c.form.has("raw"):
		return []*berth.KVEntry{e}, nil
	}
	h := c.w.Header()
	h.Set("X-Content-Type-Options", "nosniff") // browsers must not run the value as a page or script
	h.Set("Content-Security-Policy", "sandbox")
	return &reply{contentType: "text/plain", body: e.Value}, nil
}

func kvRecurse(c *call) (any, error) {
	if err := mayList(c); err != nil {
		return nil, err
	}
	entries, err := readBy(c, c.s.cfg.Store.KVList, c.tail)
	if err != nil {
		return nil, err
	}
	entries = visible(c, entries, func(e *berth.KVEntry) bool { return c.readsKey(e.Key) })
	if len(entries) == 0 {
		return kvMissing, nil
	}
	return entries, nil
}

// mayList judges a list of keys, if acl.enable_key_list_policy asks for a right of its own.
func mayList(c *call) error {
	if !c.s.cfg.KeyListPolicy {
		return nil
	}
	return c.may(acl.Key, acl.List, c.tail)
}

// readsKey tells whether a list of keys may have one of them. What a dry run notes is the list's prefix, not each key.
func (c *call) readsKey(key string) bool {
	r := c.rights
	if r.Off || r.Allows(acl.Key, acl.Read, key) {
		return true
	}
	if r.DryRun {
		c.wouldDeny(acl.Key, acl.Read, c.tail+"*")
	}
	return r.DryRun
}

func kvKeys(c *call) (any, error) {
	if err := mayList(c); err != nil {
		return nil, err
	}
	if err := c.authorize("key", List, c.tail); err != nil {
		return nil, err
	}
	// Rules apply to whole keys, so names are cut only after the filter. The token may change
	// during a blocking query.
	separator, inStore := keySeparator(c), ""
	if c.opts.MinIndex == 0 && (c.rights.Off || c.rights.AllowsBelow(acl.Key, acl.Read, c.tail)) {
		separator, inStore = "", separator
	}
	keys, err := read(c, func(ctx context.Context, q berth.QueryOptions) ([]string, berth.QueryMeta, error) {
		return c.s.cfg.Store.KVKeys(ctx, c.tail, inStore, q)
	})
	if err != nil {
		return nil, err
	}
	keys = cutKeys(visible(c, keys, c.readsKey), c.tail, separator)
	if len(keys) == 0 && c.tail != "" {
		return kvMissing, nil
	}
	return list(keys), nil
}

// cutKeys ends each of the sorted keys at the first separator after prefix, and drops repeats.
func cutKeys(keys []string, prefix, separator string) (names []string) {
	if separator == "" {
		return keys
	}
	for _, key := range keys {
		if i := strings.Index(key[len(prefix):], separator); i >= 0 {
			key = key[:len(prefix)+i+len(separator)]
		}
		if len(names) == 0 || names[len(names)-1] != key {
			names = append(names, key)
		}
	}
	return names
}

func keySeparator(c *call) string {
	return cmp.Or(c.form.get("separator"), c.form.get("seperator")) // old clients write it so
}

// conflict returns an error reply when more than one of the parameters is present.
func conflict(c *call, names ...string) *reply {
	given := 0
	for _, n := range names {
		if c.form.has(n) {
			given++
		}
	}
	if given < 2 {
		return nil
	}
	return &reply{status: http.StatusBadRequest, contentType: typeText, body: []byte("Conflicting flags: " + c.form.encode() + "\n")}
}

// kvPut answers PUT /v1/kv/<key>.
func kvPut(c *call) (any, error) {
	if r := conflict(c, "cas", "acquire", "release"); r != nil {
		return r, nil
	}
	err := limits.CheckText("Key", c.tail, limits.LongText)
	if err != nil && !c.form.has("release") { // which creates no key
		return nil, overLimit(err)
	}
	op := berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: c.tail}}
	if c.form.has("flags") {
		if op.Entry.Flags, err = c.form.number("flags"); err != nil {
			return nil, err
		}
	}
	switch {
	case c.form.has("cas"):
		op.Verb = berth.KVCAS
		if op.Entry.ModifyIndex, err = c.form.number("cas"); err != nil {
			return nil, err
		}
	case c.form.has("acquire"):
		op.Verb, op.Entry.Session = berth.KVLock, c.form.get("acquire")
	case c.form.has("release"):
		op.Verb, op.Entry.Session = berth.KVUnlock, c.form.get("release")
	}
	if op.Entry.Value, err = c.body(); err != nil {
		return nil, err
	}
	return c.s.cfg.Store.KVApply(c.ctx, op)
}

// mayWriteKeys judges a write of a key or, with tree, of all keys that begin with it.
func (c *call) mayWriteKeys(key string, tree bool) error {
	if tree && !c.rights.AllowsBelow(acl.Key, acl.Write, key) {
		if c.rights.DryRun {
			key += "*"
		}
		return c.refuse(acl.Key, acl.Write, key)
	}
	return c.may(acl.Key, acl.Write, key)
}

// kvDelete answers DELETE /v1/kv/<key>.
func kvDelete(c *call) (any, error) {
	if r := conflict(c, "recurse", "cas"); r != nil {
		return r, nil
	}
	if err := c.mayWriteKeys(c.tail, c.form.has("recurse")); err != nil {
		return nil, err
	}
	op := berth.KVOp{Verb: berth.KVDelete, Entry: berth.KVEntry{Key: c.tail}}
	switch {
	case c.form.has("recurse"):
		op.Verb = berth.KVDeleteTree
	case c.tail == "":
		return nil, berth.Invalid("Missing key name")
	case c.form.has("cas"):
		op.Verb = berth.KVDeleteCAS
		n, err := c.form.number("cas")
		if err != nil {
			return nil, err
		}
		op.Entry.ModifyIndex = n
	}
	return c.s.cfg.Store.KVApply(c.ctx, op)
}
