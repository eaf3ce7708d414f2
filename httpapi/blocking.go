package httpapi

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"berth"
	"berth/internal/signal"
)

// lastReadTime limits the read that answers a waiting request when the server stops.
const lastReadTime = 2 * time.Second

// reader is a read of the store.
type reader[T any] func(context.Context, berth.QueryOptions) (T, berth.QueryMeta, error)

// since reads for a token that has had its permissions since an index.
func (f reader[T]) since(ctx context.Context, q berth.QueryOptions, since uint64) (T, berth.QueryMeta, error) {
	if since > q.MinIndex { // the client's last answer was for other rights
		q.MinIndex = 0
	}
	q.IndexFloor = since
	v, meta, err := f(ctx, q)
	meta.Index = max(meta.Index, since) // so that the client takes the answer for a new one
	return v, meta, err
}

// read calls f with the request's options and sets the headers of a read. When the server stops while f
// waits for a change, the client gets the present result. It also gets that when its token's rights have
// changed, because it may see more or less now.
func read[T any](c *call, f reader[T]) (T, error) {
	c.rest()
	if c.lease != nil {
		return readLeased(c, f)
	}
	ask := func(ctx context.Context, q berth.QueryOptions) (T, berth.QueryMeta, error) {
		if c.rights == nil {
			return f.since(ctx, q, 0)
		}
		return f.since(ctx, q, c.rights.Since)
	}
	v, meta, err := ask(c.ctx, c.opts)
	for errors.Is(err, berth.ErrWoken) {
		replaced := errors.Is(err, berth.ErrReplaced)
		if err = c.resolve(); err == nil {
			err = c.mayUse()
		}
		if err != nil { // also when the server stops: there are no rights by which to answer
			return v, err
		}
		q := c.opts
		if replaced { // the restored data is the news, whatever its index
			q.MinIndex = 0
		}
		v, meta, err = ask(c.ctx, q)
	}
	if err != nil && c.opts.MinIndex > 0 && c.ctx.Err() != nil && c.s.stopping() {
		q := c.opts
		q.MinIndex = 0
		last, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), lastReadTime)
		defer cancel()
		v, meta, err = ask(last, q)
	}
	c.setMeta(meta)
	if err == nil && c.endpoint.effective {
		c.setEffective()
	}
	return v, err
}

// readBy is read for a method of the store that selects by one argument.
func readBy[K, T any](c *call, f func(context.Context, K, berth.QueryOptions) (T, berth.QueryMeta, error),
	key K) (T, error) {
	return read(c, func(ctx context.Context, q berth.QueryOptions) (T, berth.QueryMeta, error) {
		return f(ctx, key, q)
	})
}

// jittered adds up to a sixteenth to d, so that waiting clients do not all return at the same time.
func jittered(d time.Duration) time.Duration {
	if d < 16 {
		return d
	}
	return d + rand.N(d/16)
}

// waitFor calls ready now and after each change, until ready returns true, limit has passed or ctx ends.
// The next change closes the channel that watch returns.
func waitFor(ctx context.Context, limit time.Duration, watch func() <-chan struct{}, ready func() bool) {
	changed := watch()
	if ready() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, jittered(limit))
	defer cancel()
	for signal.Await(ctx, changed) {
		changed = watch()
		if ready() {
			return
		}
	}
}
