package testcluster

import (
	"fmt"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"
)

const (
	stallLimit = time.Minute   // real time in which a simulated second must pass
	runLimit   = 2 * time.Hour // simulated time
)

// watchdog ends the process with an explanation when a simulation's clock stands still, or runs on without end. Such a
// test cannot be failed in any other way, and would hang or fill the memory with its log.
type watchdog struct {
	test     string
	log      *sharedLog
	limit    time.Duration
	advanced atomic.Bool
	stopped  chan struct{}
}

// watchClock must be called outside the simulation.
func watchClock(test string, log *sharedLog, limit time.Duration) *watchdog {
	w := &watchdog{test: test, log: log, limit: limit, stopped: make(chan struct{})}
	go func() {
		for {
			select {
			case <-w.stopped:
				return
			case <-time.After(stallLimit):
			}
			if !w.advanced.Swap(false) {
				w.abort("the simulated clock stands still. Look below for a goroutine of its bubble that is " +
					"not marked durable: it spins, or waits for a sync.Mutex or a real socket")
			}
		}
	}()
	return w
}

// tick must be called once inside the simulation.
func (w *watchdog) tick() {
	if time.Since(w.log.began) > w.limit {
		w.abort(fmt.Sprintf("no end after %v of simulated time. Look below for what the test waits for", w.limit))
	}
	w.advanced.Store(true)
	time.AfterFunc(time.Second, w.tick)
}

func (w *watchdog) abort(why string) {
	fmt.Fprintln(os.Stderr, w.log)
	debug.SetTraceback("all")
	panic(w.test + ": " + why)
}

func (w *watchdog) stop() { close(w.stopped) }
