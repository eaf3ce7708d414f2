package kvlock

import (
	"context"
	"errors"
	"net/http"
	"time"

	"berth/internal/backoff"
	"berth/internal/client"
)

// attemptEvery limits the wait for a change: the session needs renewals, and the end of a lock delay wakes no query.
const attemptEvery = minLease / 3

var errLate = errors.New("the agent responds too slowly to hold the lock")

// Acquire waits until the lock is held or ctx ends, and returns the holder's first deadline. It outlasts outages, and the
// end of its session. Only the first attempt must not fail, because agents also refuse invalid requests with status 500.
func (l *Lock) Acquire(ctx context.Context) (deadline time.Time, err error) {
	for first, failing := true, false; ctx.Err() == nil; first = false {
		began := time.Now()
		held, index, err := l.attempt(ctx)
		switch {
		case err == nil && !held:
			err = l.awaitChange(ctx, index)
		case err == nil && time.Since(began) > l.cfg.patience()/2: // too little is left for the next renewal
			err = errLate
		case err == nil:
			l.deadline = began.Add(l.cfg.patience())
			return l.deadline, nil
		case first || !transient(err):
			return time.Time{}, err
		}
		if err != nil && ctx.Err() == nil {
			if !failing {
				l.cfg.OnOutage(err)
			}
			_ = backoff.Sleep(ctx, interval) // the loop checks ctx
		}
		failing = err != nil
	}
	return time.Time{}, ctx.Err()
}

// attempt renews or replaces the session, and then tries the lock.
func (l *Lock) attempt(ctx context.Context) (held bool, next uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, min(l.cfg.lease(), maxDelay))
	defer cancel()
	if err = l.cfg.Agent.Session().Renew(ctx, l.session); client.HasStatus(err, http.StatusNotFound) {
		err = l.createSession(ctx)
	}
	if err != nil {
		return false, 0, err
	}
	held, next, err = l.recipe.try(ctx, l.session)
	if held && l.cfg.Retries != nil { // Only now that the key has its note does the leader make sure that it still leads.
		err = l.cfg.Agent.Session().Renew(ctx, l.session)
	}
	return held, next, err
}

func (l *Lock) awaitChange(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, attemptEvery)
	defer cancel()
	if _, _, err := l.recipe.holds(ctx, l.session, index); ctx.Err() == nil {
		return err
	}
	return nil
}
