package agent

import (
	"maps"
	"time"

	"berth"
	"berth/internal/signal"
)

// views are what other components read.
type views struct {
	changed       signal.Broadcast
	entryChanged  signal.Broadcast
	serviceRows   []*berth.ServiceInstance // nil: to be made at the next call of Services
	checkRows     []*berth.Check           // nil: to be made at the next call of Checks
	runs          map[string]RunStats      // by type of check
	statusChanges uint64
}

// Services are the services of this host, sorted by ID. Do not change them.
func (a *Agent) Services() []*berth.ServiceInstance {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.serviceRows == nil {
		h.serviceRows = h.listedServices(h.services)
	}
	return h.serviceRows
}

// Checks are the checks of this host, sorted by ID. Do not change them.
func (a *Agent) Checks() []*berth.Check {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.checkRows == nil {
		h.checkRows = h.listedChecks(h.checks)
	}
	return h.checkRows
}

// Written tells whether the catalog has all that this host wants, as far as is known.
func (a *Agent) Written() bool {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	return !a.sync.isBehind() && a.sync.inflight == nil
}

// Rounds counts this host's writes that the catalog has taken. Each has all that had changed when it began.
func (a *Agent) Rounds() uint64 {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	return a.sync.committed
}

// Waiting is how long the catalog has kept this host's present write waiting; 0 without one.
func (a *Agent) Waiting() time.Duration {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	if a.sync.waiting.IsZero() {
		return 0
	}
	return time.Since(a.sync.waiting)
}

// Watch returns a channel that is closed at the next change of Services or Checks.
func (a *Agent) Watch() <-chan struct{} {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	return a.host.changed.Wait()
}

// WatchEntries is like Watch, but ignores a check's output, which may differ at each run. It also covers the
// catalog's refusals, and the results of waiting instances' checks.
func (a *Agent) WatchEntries() <-chan struct{} { return a.host.entryChanged.Wait() }

// notify ends the present channel of Watch.
func (v *views) notify() {
	v.serviceRows, v.checkRows = nil, nil
	v.changed.Fire()
}

// notifyAndSync also ends the channel of WatchEntries, and wakes the sync loop.
func (h *host) notifyAndSync() {
	h.notify()
	h.entryChanged.Fire()
	signal.Wake(h.wake)
}

// Stats counts services and checks, and what the checks did since the start.
type Stats struct {
	Services int
	Checks   map[string]int      // by status, with all statuses; one that stands for a maintenance has the status "maintenance"
	Runs     map[string]RunStats // by type; only types that have run
	Changes  uint64              // of a check's status
}

// RunStats are the runs of one type of check.
type RunStats struct {
	Count uint64
	Took  time.Duration // all runs together
}

// Stats may be called at any time.
func (a *Agent) Stats() Stats {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	s := Stats{
		Services: len(h.services), Runs: maps.Clone(h.runs), Changes: h.statusChanges,
		Checks: map[string]int{berth.StatusPassing: 0, berth.StatusWarning: 0, berth.StatusCritical: 0, berth.CheckMaintenance: 0},
	}
	for _, c := range h.checks {
		if c.row.Type == berth.CheckMaintenance {
			s.Checks[berth.CheckMaintenance]++
		} else {
			s.Checks[c.row.Status]++
		}
	}
	return s
}

func (v *views) countRun(kind string, took time.Duration) {
	if v.runs == nil {
		v.runs = map[string]RunStats{}
	}
	r := v.runs[kind]
	r.Count++
	r.Took += took
	v.runs[kind] = r
}
