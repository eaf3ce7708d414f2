// Package kvlock acquires and holds a lock, or a slot of a semaphore, in the key/value store.
//
// A holder that is cut off cannot hear that it has lost the lock, so it holds a lease. A lease begins when the holder
// sends a renewal of its session, and counts only if a consistent read afterwards shows that it still has the lock. The
// renewal alone proves too little, because a deposed leader may have answered it.
//
// The session does not expire within the lease. With Config.Retries, the holder's key has an apitypes.LeaseNote, and the
// leader frees that key one lease after the last renewal. Safety does not depend on that: other servers only take longer.
//
// The session can still be ended early, as when its node leaves. Its lock delay then keeps successors out for the length
// of a lease, unless the leader knows that the lease is over. Servers cap that delay, so claim adds the rest of a longer one.
package kvlock

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/client"
)

const (
	minLease = 15 * time.Second
	maxLease = 24 * time.Hour // servers refuse a longer TTL
	maxDelay = time.Minute    // servers cap lock delays at this

	interval     = time.Second // between a holder's renewals, and after a failed request
	releaseLimit = 10 * time.Second

	lockKey = ".lock"
)

// Config describes a lock.
type Config struct {
	Agent  *client.Client
	Prefix string
	Name   string // of the session
	Limit  int    // of holders; more than 1 makes a semaphore

	// StopTime is how long the holder needs to stop its work. Its deadline is that much before the end of the lease.
	StopTime time.Duration
	// Retries is how often in a row the holder's watch may fail; nil: only the deadline counts.
	Retries *int
	// OnOutage gets the first failure of each outage that Acquire waits out.
	OnOutage func(error)
}

// MaxRetries is the most that a session has time for.
func (c Config) MaxRetries() int { return int((maxLease-c.StopTime)/interval) - 2 }

// lease is the session's TTL. It leaves time for the retries, and a renewal before and after them.
func (c Config) lease() time.Duration {
	if c.Retries == nil {
		return minLease
	}
	retries := time.Duration(min(max(*c.Retries, 0), c.MaxRetries()))
	return max((retries+2)*interval+c.StopTime, minLease)
}

// patience is the time from the start of a lease to the holder's deadline.
func (c Config) patience() time.Duration { return c.lease() - c.StopTime }

// recipe is how a kind of lock uses keys. Names, flags and values are those of Consul's client library, so that both can
// share a lock. Each method can be repeated after a request whose outcome is unknown.
type recipe interface {
	// try acquires the lock if it is free. Otherwise next is the index at which to wait for a change.
	try(ctx context.Context, session string) (held bool, next uint64, err error)
	// holds reads consistently. With an index, it first waits for a change.
	holds(ctx context.Context, session string, index uint64) (held bool, next uint64, err error)
	// release also removes the keys that are no longer used.
	release(ctx context.Context, session string) error
}

// conflictError says that the keys are in use for something else.
type conflictError string

func (e conflictError) Error() string { return string(e) }

const errNotALock conflictError = "the key exists and is not a lock: choose another prefix"

// transient reports whether a request may succeed when the agent or its cluster is back.
func transient(err error) bool {
	if status, ok := errors.AsType[*client.StatusError](err); ok {
		return status.Code >= http.StatusInternalServerError || status.Code == http.StatusTooManyRequests
	}
	return err != nil && !errors.As(err, new(conflictError))
}

// Lock is one contender. Its methods are called one after another.
type Lock struct {
	cfg      Config
	recipe   recipe
	session  string
	deadline time.Time
}

// Open creates a session for the lock. Close ends it.
func Open(ctx context.Context, cfg Config) (*Lock, error) {
	key := strings.TrimPrefix(path.Join(cfg.Prefix, lockKey), "/") // cleaned as by Consul's client
	l := &Lock{cfg: cfg, recipe: mutex{cfg, cfg.Agent.KV(), key}}
	if cfg.Limit > 1 {
		l.recipe = semaphore{cfg, cfg.Agent.KV(), strings.TrimSuffix(key, lockKey)}
	}
	ctx, cancel := context.WithTimeout(ctx, min(cfg.lease(), maxDelay))
	defer cancel()
	if err := l.createSession(ctx); err != nil {
		return nil, err
	}
	return l, nil
}

func (l *Lock) createSession(ctx context.Context) error {
	lease := l.cfg.lease()
	o := client.SessionOptions{Name: l.cfg.Name, TTL: lease.String(), LockDelay: min(lease, maxDelay).String()}
	if l.cfg.Limit > 1 && lease <= maxDelay {
		o.Behavior = berth.SessionDelete // a contender that is killed leaves no key behind, unless claim needs its note
	}
	if l.cfg.Limit > 1 || lease > minLease {
		o.NodeChecks = []string{} // gossip must not cut retries short, or free a slot, which other programs take without delay
	}
	id, err := l.cfg.Agent.Session().Create(ctx, o)
	if err != nil {
		return fmt.Errorf("create session: %w", err)
	}
	l.session = id
	return nil
}

// Close releases the lock and ends the session, even if ctx has ended. A holder rides out an outage here too, since its
// successor would otherwise have to wait for the session to expire. The end of ctx shortens that to releaseLimit.
func (l *Lock) Close(ctx context.Context) (released bool) {
	closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(releaseLimit, time.Until(l.deadline)))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(releaseLimit, cancel) })()
	for again := true; again; {
		attempt, end := context.WithTimeout(closing, releaseLimit)
		err := l.recipe.release(attempt, l.session)
		end()
		released = err == nil
		again = transient(err) && time.Now().Before(l.deadline) && backoff.Sleep(closing, interval) == nil
	}
	_ = l.cfg.Agent.Session().Destroy(closing, l.session) // or else it expires
	return released
}
