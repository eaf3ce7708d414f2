// Package gcpace makes the garbage collector run less often under load. By default a small heap may only double between two
// collections. That costs a tenth of the processor and saves only some megabytes. Without load, and with a large heap, the
// collector has Go's default setting. Background work can ask for the opposite, see Tighten.
package gcpace

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"berth/internal/backoff"
)

const (
	period = time.Second
	busy   = 16 << 20  // bytes allocated in a period under load, at least
	idle   = 5         // periods without load until GOGC is normal again
	normal = 100       // Go's default GOGC
	tight  = 5         // GOGC during background work
	most   = 300       // highest GOGC under load
	budget = 128 << 20 // bytes of garbage that may collect under load
)

// Run adjusts GOGC of this process until ctx ends. It does nothing when the environment sets GOGC or GOMEMLIMIT.
func Run(ctx context.Context) error {
	if setByOperator() {
		<-ctx.Done()
		return nil
	}
	defer setPaced(normal)
	p := pacer{percent: normal}
	for {
		if p.percent == normal { // without collections there is nothing to measure
			select {
			case <-ctx.Done():
			case <-collected():
			}
		}
		before, _ := read()
		if backoff.Sleep(ctx, period) != nil {
			return nil
		}
		now, live := read()
		if percent := p.next(now-before, live); percent != p.percent {
			p.percent = percent
			setPaced(percent)
		}
	}
}

func setByOperator() bool { return os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" }

// Tighten keeps the heap close to its live size until release is called. It is for short background
// work, whose garbage would otherwise double the memory of an idle agent. Like Run, it yields to
// GOGC and GOMEMLIMIT.
func Tighten() (release func()) {
	if setByOperator() {
		return func() {}
	}
	process.change(func() { process.tightened++ })
	return func() { process.change(func() { process.tightened-- }) }
}

func setPaced(percent int) { process.change(func() { process.paced = percent }) }

// setting combines what Run and Tighten want GOGC to be.
type setting struct {
	mu        sync.Mutex
	paced     int // Run's choice
	tightened int // calls of Tighten that are not released
}

var process = setting{paced: normal}

func (s *setting) change(edit func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if edit(); s.tightened > 0 {
		debug.SetGCPercent(tight)
	} else {
		debug.SetGCPercent(s.paced)
	}
}

// collected returns a channel that is closed after the next collection.
func collected() <-chan struct{} {
	done := make(chan struct{})
	runtime.AddCleanup(new([64]byte), func(done chan struct{}) { close(done) }, done)
	return done
}

// pacer chooses GOGC.
type pacer struct {
	percent int // the present GOGC
	quiet   int // periods since the last one under load
}

// next is the GOGC for the next period. allocated is how many bytes were allocated in the last one, live the size of the heap
// after its last collection. The work of the collector grows with the allocated bytes, whatever the size of the heap.
func (p *pacer) next(allocated, live uint64) int {
	if allocated >= busy {
		p.quiet = 0
		return room(live)
	}
	if p.quiet++; p.quiet < idle {
		return min(p.percent, room(live))
	}
	return normal
}

// room is the GOGC with which a heap with so many live bytes grows by the budget.
func room(live uint64) int { return int(max(normal, min(most, budget*100/max(live, 1)))) }

// read returns the bytes allocated since the process began, and the live bytes after the last collection.
func read() (allocated, live uint64) {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64(), s[1].Value.Uint64()
}
