package registrator

import (
	"os"
	"sync"
	"time"

	"berth/registrator/internal/engine"
	"berth/registrator/internal/process"
)

// An engine reports the end of a container after it has cleaned up, tens of milliseconds later. Where the agent sees the
// same process IDs as the engine, it watches the first process of the container itself. The end of that process has the
// effect of a die event.

// exitWatcher reports the ends of containers' processes to the dirty set.
type exitWatcher struct {
	dirty   *dirtySet
	watches sync.WaitGroup
}

// watch watches the process of a container, or returns nil. The goroutine ends when the process does or when the
// phase ends, which closes the file; Run waits for it.
func (w *exitWatcher) watch(pid int, id string) *os.File {
	f := process.Open(pid, id)
	if f == nil {
		return nil
	}
	w.watches.Go(func() {
		if !process.Wait(f) {
			return
		}
		now := time.Now()
		ev := engine.Event{Kind: "container", Action: "exit", ID: id, Stamp: now.UnixNano(), At: now}
		w.dirty.add(id, change{fromEvent: true, fast: true, inspect: true, acts: []engine.Event{ev}}, now)
	})
	return f
}

// unwatchAll ends all watches and waits for their goroutines.
func (r *Registrator) unwatchAll() {
	r.locked(func() {
		for _, rec := range r.state.records {
			rec.enter(down{})
		}
	})
	r.state.exits.watches.Wait()
}
