package check

import (
	"context"
	"time"
)

const (
	promptRun = time.Second     // a check whose last run was shorter does not hang
	lateAfter = 5 * time.Second // a run that waits so long for a slot is late
)

// slots bound the runs that hold a file descriptor, so that raft and DNS can open files when many
// checks hang. A quarter of the slots is kept for prompt checks, so that these go on too.
type slots struct {
	all   chan struct{}
	other chan struct{} // for first runs, and for checks that were slow
}

func newSlots(n int) slots {
	return slots{all: make(chan struct{}, n), other: make(chan struct{}, n-n/4)}
}

// take waits for a slot, and calls late after each lateAfter of that. It fails when ctx ends.
func (s slots) take(ctx context.Context, prompt bool, late func()) (release func(), ok bool) {
	if prompt {
		return func() { <-s.all }, enter(ctx, s.all, late)
	}
	if !enter(ctx, s.other, late) {
		return nil, false
	}
	if !enter(ctx, s.all, late) {
		<-s.other
		return nil, false
	}
	return func() {
		<-s.all
		<-s.other
	}, true
}

func enter(ctx context.Context, room chan<- struct{}, late func()) bool {
	select {
	case room <- struct{}{}:
		return true
	default:
	}
	// The timer calls late, because a second select would lose the place in the queue.
	waiting, done := context.WithCancel(ctx)
	defer done()
	if late != nil {
		repeat(waiting, late)
	}
	select {
	case room <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// repeat calls f after each lateAfter, until ctx ends.
func repeat(ctx context.Context, f func()) {
	time.AfterFunc(lateAfter, func() {
		if ctx.Err() == nil {
			f()
			repeat(ctx, f)
		}
	})
}
