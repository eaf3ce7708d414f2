package registrator

import (
	"fmt"
	"os"
	"strings"
	"time"
)

// An engine reports the end of a container after it has cleaned up, tens of milliseconds later. Where the agent sees the
// same process IDs as the engine, it watches the first process of the container itself. The end of that process has the
// effect of a die event.

// watchExit watches the process of a container, or returns nil. The goroutine ends when the process does or when the
// phase ends, which closes the file; Run waits for it.
func (s *state) watchExit(pid int, id string) *os.File {
	f := openExit(pid, id)
	if f == nil {
		return nil
	}
	s.exits.Go(func() {
		if !waitExit(f) {
			return
		}
		now := time.Now()
		ev := event{kind: "container", action: "exit", id: id, stamp: now.UnixNano(), at: now}
		s.dirty.add(id, change{fromEvent: true, fast: true, inspect: true, acts: []event{ev}}, now)
	})
	return f
}

// initName is the name of process 1. It changes when the agent moves into a container or may no longer see the processes
// of others, and saved process IDs then mean nothing. The ID of the namespace would also change when a system container
// boots.
func initName() string {
	name, _ := os.ReadFile("/proc/1/comm") // "" is a name like any other
	return strings.TrimSpace(string(name))
}

// unwatchAll ends all watches and waits for their goroutines.
func (r *Registrator) unwatchAll() {
	r.locked(func() {
		for _, rec := range r.state.records {
			rec.enter(down{})
		}
	})
	r.exits.Wait()
}

// inCgroup reports whether the process belongs to the container, which proves that the engine is on this machine.
func inCgroup(pid int, id string) bool {
	group, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid)) // a process that is hidden proves nothing
	return strings.Contains(string(group), id)
}
