package httpapi

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"berth"
	"berth/internal/acl"
)

// awaitEitherKey is hasKey for a blocking query on an unclean key that is not stored. The client may
// wait for a//b to appear, or mean a/b. So while neither exists, the first to change decides.
func awaitEitherKey(c *call) (literal bool, err error) {
	clean, ok := c.watchableCleanKey()
	if !ok {
		return false, nil
	}
	if stored, _, err := c.findKey(c.ctx, clean, c.lookupOptions()); stored || err != nil {
		return false, err
	}
	o := c.opts
	if o.IndexFloor = c.rights.Since; o.IndexFloor <= o.MinIndex { // else the token's change is the news
		ctx, cancel := context.WithCancel(c.ctx)
		defer cancel()
		var waits sync.WaitGroup
		for _, key := range []string{c.tail, clean} {
			waits.Go(func() {
				_, _, _ = c.findKey(ctx, key, o) // a lasting error shows in the next read
				cancel()
			})
		}
		waits.Wait()
	}
	c.opts.MaxWait = time.Nanosecond // the wait is over
	if c.ctx.Err() != nil {
		return true, nil // the handler knows how to respond while the server stops
	}
	if err := c.resolve(); err != nil { // the token may have changed
		return false, err
	}
	if stored, err := hasStoredKey(c); stored || err != nil {
		return stored, err
	}
	o.MaxWait, o.Wake = c.opts.MaxWait, nil
	stored, meta, err := c.findKey(c.ctx, clean, o)
	return !stored && meta.Index <= o.MinIndex, err
}

// watchableCleanKey returns the key of the clean path, if the client may read it as well as the literal one.
func (c *call) watchableCleanKey() (string, bool) {
	path, _ := url.PathUnescape(c.clean) // cleanPath has escaped it
	key, ok := strings.CutPrefix(path, pathKV)
	blocked := slices.ContainsFunc(c.r.Header.Values(headerBlockedKeys), func(escaped string) bool {
		prefix, _ := url.QueryUnescape(escaped)
		return strings.HasPrefix(key, prefix) || strings.HasPrefix(prefix, key)
	})
	level := acl.Read
	if c.listsKeys() && c.s.cfg.KeyListPolicy {
		level = acl.List
	}
	r := c.rights
	allowed := r.Off || r.DryRun || r.Allows(acl.Key, level, key) && r.Allows(acl.Key, level, c.tail)
	return key, ok && !blocked && allowed
}

func (c *call) listsKeys() bool { return c.form.has("keys") || c.form.has("recurse") }

// findKey reports whether the request would find something under key.
func (c *call) findKey(ctx context.Context, key string, o berth.QueryOptions) (bool, berth.QueryMeta, error) {
	if c.listsKeys() {
		keys, meta, err := c.s.cfg.Store.KVKeys(ctx, key, "", o)
		return len(keys) > 0, meta, err
	}
	e, meta, err := c.s.cfg.Store.KVGet(ctx, key, o)
	return e != nil, meta, err
}
