package kvlock

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"berth/internal/backoff"
	"berth/internal/client"
)

var (
	errLost       = errors.New("lock lost")
	errNoResponse = errors.New("the agent has not responded")
)

// renewal is the outcome of one attempt to extend the lease.
type renewal struct {
	deadline time.Time
	err      error
}

// Hold keeps an acquired lock, and passes each later deadline to extend. It returns the reason as soon as the holder must
// stop: the lock is lost, the deadline has come, or ctx has ended.
func (l *Lock) Hold(ctx context.Context, extend func(deadline time.Time)) error {
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	renewals := make(chan renewal)
	requests.Go(func() { l.keepRenewing(ctx, renewals) })
	requests.Go(func() { end(l.watch(ctx)) })
	failure := errNoResponse
	for time.Now().Before(l.deadline) {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(time.Until(l.deadline)):
		case r := <-renewals:
			switch {
			case errors.Is(r.err, errLost):
				return r.err
			case r.err != nil:
				failure = r.err
			case r.deadline.After(l.deadline):
				l.deadline, failure = r.deadline, errNoResponse
				extend(l.deadline)
			}
		}
	}
	return fmt.Errorf("the session was not renewed for %v: %w", l.cfg.patience(), failure)
}

// keepRenewing lets renewals overlap, so that one which hangs at a failed leader does not use up the lease.
func (l *Lock) keepRenewing(ctx context.Context, results chan<- renewal) {
	var requests sync.WaitGroup
	defer requests.Wait()
	for backoff.Sleep(ctx, interval) == nil {
		requests.Go(func() {
			deadline := time.Now().Add(l.cfg.patience())
			ctx, cancel := context.WithTimeout(ctx, min(l.cfg.patience(), maxDelay))
			defer cancel()
			select {
			case results <- renewal{deadline, l.renew(ctx)}:
			case <-ctx.Done():
			}
		})
	}
}

func (l *Lock) renew(ctx context.Context) error {
	if err := l.cfg.Agent.Session().Renew(ctx, l.session); client.HasStatus(err, http.StatusNotFound) {
		return errLost
	} else if err != nil {
		return err
	}
	_, err := l.verify(ctx, 0)
	return err
}

// verify returns errLost unless the session has the lock. With an index, it first waits for a change.
func (l *Lock) verify(ctx context.Context, index uint64) (next uint64, err error) {
	held, next, err := l.recipe.holds(ctx, l.session, index)
	if err == nil && !held {
		err = errLost
	}
	return next, err
}

// watch notices a loss sooner than the next renewal would.
func (l *Lock) watch(ctx context.Context) error {
	var index uint64
	for failures := 0; ctx.Err() == nil; {
		var err error
		switch index, err = l.verify(ctx, index); {
		case err == nil:
			failures = 0
		case errors.Is(err, errLost):
			return err
		case l.cfg.Retries != nil && failures >= *l.cfg.Retries:
			return fmt.Errorf("lock cannot be watched any more: %w", err)
		default:
			failures++
			_ = backoff.Sleep(ctx, interval) // the loop checks ctx
		}
	}
	return ctx.Err()
}
