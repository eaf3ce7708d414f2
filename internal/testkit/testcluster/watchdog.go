package testcluster

import (
	"fmt"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"
)

// stallLimit is the real time in which a simulated second must pass.
const stallLimit = time.Minute

// watchdog ends the process with an explanation when a simulation's clock stands still. Such a test cannot be failed
// in any other way, and would hang until the timeout of `go test`.
type watchdog struct {
	advanced atomic.Bool
	stopped  chan struct{}
}

// watchClock must be called outside the simulation.
func watchClock(test string, log fmt.Stringer) *watchdog {
	w := &watchdog{stopped: make(chan struct{})}
	go func() {
		for {
			select {
			case <-w.stopped:
				return
			case <-time.After(stallLimit):
			}
			if !w.advanced.Swap(false) {
				fmt.Fprintln(os.Stderr, log)
				debug.SetTraceback("all")
				panic(test + ": the simulated clock stands still. Look below for a goroutine of its bubble that is " +
					"not marked durable: it spins, or waits for a sync.Mutex or a real socket")
			}
		}
	}()
	return w
}

// tick must be called once inside the simulation.
func (w *watchdog) tick() {
	w.advanced.Store(true)
	time.AfterFunc(time.Second, w.tick)
}

func (w *watchdog) stop() { close(w.stopped) }
