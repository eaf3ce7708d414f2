package notify

import (
	"cmp"
	"fmt"
	"maps"
	"time"

	"berth/internal/problems"
)

const (
	flapOutages = 3
	minDowntime = 8 * time.Second  // in all; the elections of a rolling restart take less
	flapWindow  = 15 * time.Minute // outages that are further apart are unrelated
	longOutage  = 4 * time.Minute  // one that outlasts this by the delay is never part of flapping
)

// flaps has the recent outages of services and hosts.
type flaps map[flapKey]*flap

// flapKey includes the state, because a service that is always degraded can flap between that and down.
type flapKey struct {
	subject, severity string
	kind              problems.Kind
}

type flap struct {
	id         string // under which it is sent
	problem    problems.Problem
	open       bool
	began      time.Time // Since of the first outage that counts
	opened     time.Time // when the latest outage was first seen
	seen       time.Time // when it was last open
	outages    int
	downtime   time.Duration
	longest    time.Duration // of the outages that have ended
	longestGap time.Duration
	deployed   map[string]time.Time // when ServiceState.Deployed last had each
	flapping   bool
}

// minCalm is how long a problem that has flapped must stay away at least.
func minCalm(delay time.Duration) time.Duration { return max(10*delay, time.Minute) }

// outlasts reports whether the latest outage of f is clearly longer than those of series, which may be f itself.
func (f *flap) outlasts(series *flap, delay time.Duration) bool {
	limit := longOutage
	if series.flapping {
		limit = min(2*series.longest, limit)
	}
	return f.seen.Sub(f.opened) > limit+delay
}

// see notes that a problem is open.
func (all flaps) see(p problems.Problem, now time.Time, delay time.Duration, services serviceLookup) {
	key := flapKey{p.ID, p.Severity, p.Kind}
	if p.Kind == problems.KindCrash { // A supervisor may create a new container after each crash.
		key.subject = p.Node + "/" + p.Container
	}
	f := cmp.Or(all[key], &flap{began: p.Since, seen: now, deployed: map[string]time.Time{}})
	f.problem = p
	if f.open {
		f.downtime += now.Sub(f.seen)
	} else if !all.isEasing(key) {
		f.outages++
		f.downtime += stepInterval(delay)
		f.longestGap = max(f.longestGap, now.Sub(f.seen))
		f.discountRedeploy(services)
	}
	if !f.open {
		f.opened = now
	}
	f.open, f.seen = true, now
	all[key] = f
	if f.outages >= flapOutages && f.downtime > max(delay, minDowntime) && !f.flapping {
		f.discountRedeploy(services)
		f.id, f.flapping = p.ID, f.outages >= flapOutages
	}
}

// isEasing reports whether a warning only continues a critical problem, as when a crashed container is started again.
func (all flaps) isEasing(key flapKey) bool {
	worse := all[flapKey{key.subject, problems.Critical, key.kind}]
	return worse != nil && worse.open
}

// endUnseen ends the outages that see has not noted now. It forgets a series that a calm has followed, or an outage that
// outlasts it and is at least as bad.
func (all flaps) endUnseen(now time.Time, delay time.Duration, services serviceLookup) {
	open := map[string]*flap{}
	for key, f := range all {
		if f.seen.Equal(now) {
			open[key.subject] = f
		}
	}
	for key, f := range all {
		if f.seen.Equal(now) {
			continue
		}
		latest := f
		if other := open[key.subject]; other != nil && outranks(other.problem, f.problem) {
			latest = other
		}
		outlasted := latest.outlasts(f, delay)
		if f.open {
			f.discountRedeploy(services)
			f.longest = max(f.longest, now.Sub(f.opened))
		}
		f.open = false
		calm := flapWindow
		if f.flapping {
			calm = min(calm, 3*f.longestGap)
		}
		if outlasted || now.Sub(f.seen) > max(calm, minCalm(delay)) {
			delete(all, key)
		}
	}
}

// discountRedeploy starts the count again unless the instances are known to be those of the previous outages.
func (f *flap) discountRedeploy(services serviceLookup) {
	if f.flapping || f.problem.Service == "" || f.problem.Container != "" {
		return
	}
	states, _ := services()
	known := len(f.deployed)
	for _, identity := range states.Of(f.problem.Service).Deployed {
		f.deployed[identity] = f.seen
	}
	if states == nil || len(f.deployed) > known {
		f.outages, f.downtime, f.longest, f.longestGap, f.began = 1, 0, 0, 0, f.problem.Since
		// An instance that has been absent for a short time may only be restarting.
		maps.DeleteFunc(f.deployed, func(_ string, last time.Time) bool { return f.seen.Sub(last) > time.Hour })
	}
}

// holdOpen makes each flapping problem one open event, in its worst state. An outage that outlasts the flapping keeps
// that event's ID, but is no longer marked as flapping.
func (all flaps) holdOpen(events map[string]Event, delay time.Duration) {
	for _, f := range all {
		if !f.flapping {
			continue
		}
		p := f.problem
		if p.ID != f.id {
			delete(events, p.ID)
		}
		p.ID = f.id
		lasts := f.outlasts(f, delay)
		if !lasts {
			p.Since, p.Why = f.began, fmt.Sprintf("this has happened %d times; the last time, %s", f.outages, p.Why)
		}
		if e := events[p.ID]; e.Event != Opened || !outranks(e.Problem, p) {
			events[p.ID] = Event{Event: Opened, Problem: p, Flapping: !lasts, held: true}
		}
	}
}

// outranks orders the states of one problem: critical before warning, and host-silent before host-check.
func outranks(a, b problems.Problem) bool {
	if a.Severity != b.Severity {
		return a.Severity == problems.Critical
	}
	return a.Kind > b.Kind
}
