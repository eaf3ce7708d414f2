package kvapi

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

// awaitEitherKey is HasKey for a blocking query on an unclean key that is not stored. The client may
// wait for a//b to appear, or mean a/b. So while neither exists, the first to change decides.
func (h *Handlers) awaitEitherKey(c *web.Call) (literal bool, err error) {
	clean, ok := h.watchableCleanKey(c)
	if !ok {
		return false, nil
	}
	if stored, _, err := h.findKey(c, c.Ctx, clean, c.LookupOptions()); stored || err != nil {
		return false, err
	}
	o := c.WaitOptions()
	if o.IndexFloor = c.Rights.Since; o.IndexFloor <= o.MinIndex { // else the token's change is the news
		ctx, cancel := context.WithCancel(c.Ctx)
		defer cancel()
		var waits sync.WaitGroup
		for _, key := range []string{c.Tail, clean} {
			waits.Go(func() {
				_, _, _ = h.findKey(c, ctx, key, o) // a lasting error shows in the next read
				cancel()
			})
		}
		waits.Wait()
	}
	c.Opts.MaxWait = time.Nanosecond // the wait is over
	if c.Ctx.Err() != nil {
		return true, nil // the handler knows how to respond while the server stops
	}
	if err := c.ResolveToken(); err != nil { // the token may have changed
		return false, err
	}
	if stored, err := h.HasStoredKey(c); stored || err != nil {
		return stored, err
	}
	o.MaxWait, o.Wake = c.Opts.MaxWait, nil
	stored, meta, err := h.findKey(c, c.Ctx, clean, o)
	return !stored && meta.Index <= o.MinIndex, err
}

// watchableCleanKey returns the key of the clean path, if the client may read it as well as the literal one.
func (h *Handlers) watchableCleanKey(c *web.Call) (string, bool) {
	path, _ := url.PathUnescape(c.Clean) // the middleware has escaped it
	key, ok := strings.CutPrefix(path, Path)
	blocked := slices.ContainsFunc(c.Request.Header.Values(HeaderBlockedKeys), func(escaped string) bool {
		prefix, _ := url.QueryUnescape(escaped)
		return strings.HasPrefix(key, prefix) || strings.HasPrefix(prefix, key)
	})
	level := acl.Read
	if listsKeys(c) && h.cfg.KeyListPolicy {
		level = acl.List
	}
	r := c.Rights
	allowed := r.Off || r.DryRun || r.Allows(acl.Key, level, key) && r.Allows(acl.Key, level, c.Tail)
	return key, ok && !blocked && allowed
}

func listsKeys(c *web.Call) bool { return c.Form.Has("keys") || c.Form.Has("recurse") }

// findKey reports whether the request would find something under key.
func (h *Handlers) findKey(c *web.Call, ctx context.Context, key string, o berth.QueryOptions) (bool, berth.QueryMeta, error) {
	if listsKeys(c) {
		keys, meta, err := h.cfg.Store.KVKeys(ctx, key, "", o)
		return len(keys) > 0, meta, err
	}
	e, meta, err := h.cfg.Store.KVGet(ctx, key, o)
	return e != nil, meta, err
}

// HasKey reports whether an unclean path counts as a key as it is written.
func (h *Handlers) HasKey(c *web.Call) (bool, error) {
	if !web.IsRead(c.Request.Method) { // DELETE /v1/kv/$unset/?recurse must not delete every key
		return true, nil
	}
	if stored, err := h.HasStoredKey(c); stored || err != nil || c.Opts.MinIndex == 0 {
		return stored, err
	}
	return h.awaitEitherKey(c)
}

// HasStoredKey reports whether the path names a key that is stored and that the token may read.
func (h *Handlers) HasStoredKey(c *web.Call) (bool, error) {
	if listsKeys(c) {
		keys, _, err := h.cfg.Store.KVKeys(c.Ctx, c.Tail, "", c.LookupOptions())
		return slices.ContainsFunc(keys, func(key string) bool { return readsKey(c, key) }) && h.mayList(c) == nil, err
	}
	e, _, err := h.cfg.Store.KVGet(c.Ctx, c.Tail, c.LookupOptions())
	return e != nil && readsKey(c, e.Key), err
}

// HeaderBlockedKeys carries the blocked key prefixes, escaped, to the leader. Only servers know
// which keys the end of a session would release or delete. awaitEitherKey needs them too.
const HeaderBlockedKeys = "X-Berth-Blocked-Keys"
