package kvapi

import (
	"cmp"
	"context"
	"net/http"
	"strings"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/limits"
)

// Path is the endpoint of all keys.
const Path = "/v1/kv/"

// kvMissing is the answer for a key or prefix that does not exist.
var kvMissing = &web.Reply{Status: http.StatusNotFound}

// Get answers GET /v1/kv/<key>.
func (h *Handlers) Get(c *web.Call) (any, error) {
	switch {
	case c.Form.Has("keys"):
		return h.kvKeys(c)
	case c.Form.Has("recurse"):
		return h.kvRecurse(c)
	case c.Tail == "":
		return nil, berth.Invalid("Missing key name")
	}
	if err := c.May(acl.Key, acl.Read, c.Tail); err != nil {
		return nil, err
	}
	e, err := web.ReadBy(c, h.cfg.Store.KVGet, c.Tail)
	if err == nil && c.Opts.MinIndex > 0 { // the token may allow less than when the wait began
		err = c.May(acl.Key, acl.Read, c.Tail)
	}
	switch {
	case err != nil:
		return nil, err
	case e == nil:
		return kvMissing, nil
	case !c.Form.Has("raw"):
		return []*berth.KVEntry{e}, nil
	}
	header := c.Writer.Header()
	header.Set("X-Content-Type-Options", "nosniff") // browsers must not run the value as a page or script
	header.Set("Content-Security-Policy", "sandbox")
	return &web.Reply{ContentType: "text/plain", Body: e.Value}, nil
}

func (h *Handlers) kvRecurse(c *web.Call) (any, error) {
	if err := h.mayList(c); err != nil {
		return nil, err
	}
	entries, err := web.ReadBy(c, h.cfg.Store.KVList, c.Tail)
	if err != nil {
		return nil, err
	}
	entries = web.Visible(c, entries, func(e *berth.KVEntry) bool { return readsKey(c, e.Key) })
	if len(entries) == 0 {
		return kvMissing, nil
	}
	return entries, nil
}

// mayList judges a list of keys, if acl.enable_key_list_policy asks for a right of its own.
func (h *Handlers) mayList(c *web.Call) error {
	if !h.cfg.KeyListPolicy {
		return nil
	}
	return c.May(acl.Key, acl.List, c.Tail)
}

// readsKey tells whether a list of keys may have one of them. What a dry run notes is the list's prefix, not each key.
func readsKey(c *web.Call, key string) bool {
	r := c.Rights
	if r.Off || r.Allows(acl.Key, acl.Read, key) {
		return true
	}
	if r.DryRun {
		c.WouldDeny(acl.Key, acl.Read, c.Tail+"*")
	}
	return r.DryRun
}

func (h *Handlers) kvKeys(c *web.Call) (any, error) {
	if err := h.mayList(c); err != nil {
		return nil, err
	}
	if err := c.AskAuthorizer("key", web.VerbList, c.Tail); err != nil {
		return nil, err
	}
	// Rules apply to whole keys, so names are cut only after the filter. The token may change
	// during a blocking query.
	separator, inStore := Separator(c), ""
	if c.Opts.MinIndex == 0 && (c.Rights.Off || c.Rights.AllowsBelow(acl.Key, acl.Read, c.Tail)) {
		separator, inStore = "", separator
	}
	keys, err := web.Read(c, func(ctx context.Context, q berth.QueryOptions) ([]string, berth.QueryMeta, error) {
		return h.cfg.Store.KVKeys(ctx, c.Tail, inStore, q)
	})
	if err != nil {
		return nil, err
	}
	keys = cutKeys(web.Visible(c, keys, func(key string) bool { return readsKey(c, key) }), c.Tail, separator)
	if len(keys) == 0 && c.Tail != "" {
		return kvMissing, nil
	}
	return web.List(keys), nil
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

// Separator returns the text at which a listing cuts keys, or "".
func Separator(c *web.Call) string {
	return cmp.Or(c.Form.Get("separator"), c.Form.Get("seperator")) // old clients write it so
}

// conflict returns an error reply when more than one of the parameters is present.
func conflict(c *web.Call, names ...string) *web.Reply {
	given := 0
	for _, n := range names {
		if c.Form.Has(n) {
			given++
		}
	}
	if given < 2 {
		return nil
	}
	return &web.Reply{Status: http.StatusBadRequest, ContentType: web.TypeText, Body: []byte("Conflicting flags: " + c.Form.Encode() + "\n")}
}

// Put answers PUT /v1/kv/<key>.
func (h *Handlers) Put(c *web.Call) (any, error) {
	if r := conflict(c, "cas", "acquire", "release"); r != nil {
		return r, nil
	}
	err := limits.CheckText("Key", c.Tail, limits.LongText)
	if err != nil && !c.Form.Has("release") { // which creates no key
		return nil, web.OverLimit(err)
	}
	op := berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: c.Tail}}
	if c.Form.Has("flags") {
		if op.Entry.Flags, err = c.Form.Number("flags"); err != nil {
			return nil, err
		}
	}
	switch {
	case c.Form.Has("cas"):
		op.Verb = berth.KVCAS
		if op.Entry.ModifyIndex, err = c.Form.Number("cas"); err != nil {
			return nil, err
		}
	case c.Form.Has("acquire"):
		op.Verb, op.Entry.Session = berth.KVLock, c.Form.Get("acquire")
	case c.Form.Has("release"):
		op.Verb, op.Entry.Session = berth.KVUnlock, c.Form.Get("release")
	}
	if op.Entry.Value, err = c.Body(); err != nil {
		return nil, err
	}
	return h.cfg.Store.KVApply(c.Ctx, op)
}

// Delete answers DELETE /v1/kv/<key>.
func (h *Handlers) Delete(c *web.Call) (any, error) {
	if r := conflict(c, "recurse", "cas"); r != nil {
		return r, nil
	}
	if err := model.MayWriteKeys(c, c.Tail, c.Form.Has("recurse")); err != nil {
		return nil, err
	}
	op := berth.KVOp{Verb: berth.KVDelete, Entry: berth.KVEntry{Key: c.Tail}}
	switch {
	case c.Form.Has("recurse"):
		op.Verb = berth.KVDeleteTree
	case c.Tail == "":
		return nil, berth.Invalid("Missing key name")
	case c.Form.Has("cas"):
		op.Verb = berth.KVDeleteCAS
		n, err := c.Form.Number("cas")
		if err != nil {
			return nil, err
		}
		op.Entry.ModifyIndex = n
	}
	return h.cfg.Store.KVApply(c.Ctx, op)
}
