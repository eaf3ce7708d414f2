package web

import (
	"context"
	"errors"
	"fmt"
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

// Read calls f with the request's options and sets the headers of a read. When the server stops while f
// waits for a change, the client gets the present result. It also gets that when its token's rights have
// changed, because it may see more or less now.
func Read[T any](c *Call, f reader[T]) (T, error) {
	c.Rest()
	if c.Lease != nil {
		return readLeased(c, f)
	}
	ask := func(ctx context.Context, q berth.QueryOptions) (T, berth.QueryMeta, error) {
		if c.Rights == nil {
			return f.since(ctx, q, 0)
		}
		return f.since(ctx, q, c.Rights.Since)
	}
	v, meta, err := ask(c.Ctx, c.WaitOptions())
	for errors.Is(err, berth.ErrWoken) {
		replaced := errors.Is(err, berth.ErrReplaced)
		if err = c.ResolveToken(); err == nil {
			err = c.MayUse()
		}
		if err != nil { // also when the server stops: there are no rights by which to answer
			return v, err
		}
		q := c.WaitOptions()
		if replaced { // the restored data is the news, whatever its index
			q.MinIndex = 0
		}
		v, meta, err = ask(c.Ctx, q)
	}
	if err != nil && c.Opts.MinIndex > 0 && c.Ctx.Err() != nil && c.shared.cfg.Stopping() {
		q := c.Opts
		q.MinIndex = 0
		last, cancel := context.WithTimeout(context.WithoutCancel(c.Ctx), lastReadTime)
		defer cancel()
		v, meta, err = ask(last, q)
	}
	if err == nil && c.Opts.MinIndex > 0 && c.MaxStale > 0 && meta.LastContact > c.MaxStale && c.Ctx.Err() == nil {
		return v, ErrTooStale
	}
	c.SetMeta(meta)
	if err == nil && c.Endpoint.Effective {
		c.setEffective()
	}
	return v, err
}

// ErrTooStale means that this agent's state has become older than max_stale during a wait. No header has been set.
var ErrTooStale = errors.New("the data is older than max_stale")

// Confirmed makes ?consistent hold for a handler whose data comes from a method that takes no QueryOptions.
func Confirmed(handle Handler) Handler {
	return func(c *Call) (any, error) {
		if err := c.confirm(); err != nil {
			return nil, err
		}
		v, err := handle(c)
		if deposed := c.confirm(); deposed != nil { // the handler may have waited for other agents
			return nil, deposed
		}
		return v, err
	}
}

func (c *Call) confirm() error {
	if c.Opts.Consistency != berth.ConsistencyConsistent {
		return nil
	}
	_, meta, err := c.shared.cfg.Store.Usage(c.Ctx, c.LookupOptions())
	if err != nil {
		SetContact(c.Writer.Header(), meta)
	}
	return err
}

// ReadBy is Read for a method of the store that selects by one argument.
func ReadBy[K, T any](c *Call, f func(context.Context, K, berth.QueryOptions) (T, berth.QueryMeta, error),
	key K) (T, error) {
	return Read(c, func(ctx context.Context, q berth.QueryOptions) (T, berth.QueryMeta, error) {
		return f(ctx, key, q)
	})
}

// Jittered adds up to a sixteenth to d, so that waiting clients do not all return at the same time.
func Jittered(d time.Duration) time.Duration {
	if d < 16 {
		return d
	}
	return d + rand.N(d/16)
}

// WaitFor calls ready now and after each change, until ready returns true, limit has passed or ctx ends.
// The next change closes the channel that watch returns.
func WaitFor(ctx context.Context, limit time.Duration, watch func() <-chan struct{}, ready func() bool) {
	changed := watch()
	if ready() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, Jittered(limit))
	defer cancel()
	for signal.Await(ctx, changed) {
		changed = watch()
		if ready() {
			return
		}
	}
}

// readLeased is Read under a lease. The response has the headers that the leader would set.
func readLeased[T any](c *Call, f reader[T]) (T, error) {
	q := c.WaitOptions()
	q.Consistency, q.WakeToo, q.Replaced = berth.ConsistencyDefault, c.Lease.Disturbed, &c.Lease.Replaced
	v, meta, err := f.since(c.Ctx, q, c.Lease.Since)
	// The lease is from before the wait. It cannot tell that nothing has changed since, nor that news is the latest.
	consistent := c.Opts.Consistency == berth.ConsistencyConsistent
	if err == nil && q.MinIndex > 0 && (meta.Index <= q.MinIndex || consistent && meta.Index > c.Lease.Index) {
		return v, ErrWaited
	}
	if err != nil || !c.Lease.Covers(c.Ctx, meta.Index) {
		return v, ErrUnconfirmed
	}
	c.SetMeta(berth.QueryMeta{Index: meta.Index, KnownLeader: true})
	c.setEffective()
	return v, nil
}

// ErrUnconfirmed means that the replica's result may differ from the leader's. No header has been set.
var ErrUnconfirmed = errors.New("the leader has not confirmed this read")

// ErrWaited is an ErrUnconfirmed at the end of a wait: what remains is a plain read under a new lease.
var ErrWaited = fmt.Errorf("the wait is over: %w", ErrUnconfirmed)
