package check

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
)

// lateApp fails until a time.
type lateApp struct {
	ready time.Time
	runs  atomic.Int32
}

func (a *lateApp) Run(context.Context) Result {
	a.runs.Add(1)
	if time.Now().Before(a.ready) {
		return critical("connection refused")
	}
	return passing("ok")
}

func TestScheduler_ProbesUntilTheFirstPass(t *testing.T) {
	const interval = 10 * time.Second
	for _, startup := range []time.Duration{time.Second, 33 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			s, app := NewScheduler(), &lateApp{ready: time.Now().Add(startup)}
			var passes, failures atomic.Int32
			s.Start(Task{Run: app, Interval: interval, QuickUntil: time.Now().Add(QuickFor), Report: func(r Result) {
				if r.Status == berth.StatusPassing {
					passes.Add(1)
				} else {
					failures.Add(1)
				}
			}})
			go func() { _ = s.Run(t.Context()) }()
			probed := min(startup, QuickFor)
			time.Sleep(probed + 900*time.Millisecond)
			testutil.Equal(t, passes.Load() == 1, startup < QuickFor)
			testutil.Equal(t, failures.Load(), int32(probed/interval)+1) // as many as without probes

			before := app.runs.Load()
			time.Sleep(6 * interval)
			testutil.Equal(t, app.runs.Load()-before, int32(6))
		})
	}
}
