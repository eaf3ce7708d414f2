package httpapi

import (
	"context"
	"sync/atomic"
	"time"
)

// writeTime is how long a write may run, at least.
const writeTime = 60 * time.Second

// writeLimits ends writes that take too long. Writes that begin in the same second share one timer.
type writeLimits struct{ newest atomic.Pointer[writeLimit] }

type writeLimit struct {
	context.Context
	cancel context.CancelFunc
	made   time.Time
}

// begin returns the context for a write. It has the values of request, but does not end with it.
func (l *writeLimits) begin(request context.Context) context.Context {
	for {
		limit := l.newest.Load()
		if limit != nil && time.Since(limit.made) < time.Second {
			return &writeContext{limit.Context, request}
		}
		next := &writeLimit{made: time.Now()}
		next.Context, next.cancel = context.WithTimeout(context.Background(), writeTime+time.Second)
		if !l.newest.CompareAndSwap(limit, next) {
			next.cancel()
		}
	}
}

type writeContext struct {
	context.Context
	request context.Context
}

// Value asks the limit first: package context finds out by a value which parent ends a child.
func (c *writeContext) Value(key any) any {
	if v := c.Context.Value(key); v != nil {
		return v
	}
	return c.request.Value(key)
}
