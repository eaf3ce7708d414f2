package reads

import (
	"context"
	"runtime"
	"slices"
	"sync/atomic"
	"time"
	"weak"
)

// longRead is the time from which a query's next run needs a slot.
const longRead = time.Millisecond

// longList is the number of keys from which even the first run needs one.
const longList = 2000

// longReads has an element for each long query that runs. One write can wake a thousand blocking
// queries; if all went through their lists at once, raft and DNS would wait for seconds.
var longReads = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))

// pacer runs the passes of one blocking query.
type pacer struct{ long bool }

// run runs pass, after other queries if its last pass was long. It fails if ctx ends first.
func (p *pacer) run(ctx context.Context, pass func()) error {
	if p.long {
		select {
		case longReads <- struct{}{}:
			defer func() { <-longReads }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	began := time.Now()
	pass()
	p.long = time.Since(began) >= longRead
	return nil
}

// listKept is how long lastList holds a list, and so values that may have been deleted.
const listKept = 10 * time.Second

// lastList lets blocking queries that wake together hold one copy of a long list while their
// responses are sent.
type lastList[T comparable] struct{ list atomic.Pointer[[]T] }

// share returns the last list if it is equal to this one.
func (l *lastList[T]) share(list []T) []T {
	if len(list) <= longList {
		return list
	}
	if last := l.list.Load(); last != nil && slices.Equal(*last, list) {
		return *last
	}
	kept := new(list)
	l.list.Store(kept)
	ref := weak.Make(kept) // the timer must not hold a list that another has replaced
	time.AfterFunc(listKept, func() { l.list.CompareAndSwap(ref.Value(), nil) })
	return list
}
