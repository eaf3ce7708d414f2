package agent

import (
	"cmp"
	"reflect"
	"time"

	"berth"
	"berth/agent/check"
)

// waitingKey identifies a waitingCheck. Containers that claim one service ID also have the same check IDs.
type waitingKey struct{ owner, service, check string }

// waitingCheck is a check of a container's instance that is not registered. The mutex of host guards it.
type waitingCheck struct {
	def            *berth.CheckDefinition
	job            *check.Job // nil: the check cannot run
	status, output string
}

// isScheduled reports whether the agent itself gets the results of a check.
func isScheduled(def *berth.CheckDefinition) bool {
	return !def.Passive && def.Kind() != berth.CheckTTL
}

// ReplaceWaiting makes defs the complete set of containers' instances that are checked but not registered, because
// another container has their ID. Only CheckResults shows the results, and WatchEntries announces them.
func (a *Agent) ReplaceWaiting(defs []berth.ServiceDefinition) {
	h := a.host
	wanted := map[waitingKey]*berth.CheckDefinition{}
	for i := range defs {
		w, checks, err := h.rules.service(&defs[i], berth.SourceDocker)
		if err != nil {
			continue // its checks stay critical, and Replace reports the error if the instance gets the ID
		}
		for _, c := range checks {
			if isScheduled(c.def) {
				wanted[waitingKey{w.owner(), w.def.ID, c.def.ID}] = c.def
			}
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for key, c := range h.waiting {
		if reflect.DeepEqual(c.def, wanted[key]) {
			continue
		}
		if c.job != nil {
			c.job.Stop()
		}
		delete(h.waiting, key)
	}
	for key, def := range wanted {
		if h.waiting[key] == nil && !h.closed {
			h.waiting[key] = h.startWaiting(def)
		}
	}
}

// startWaiting ignores the initial status of the definition: only a result shows that the container is ready.
func (h *host) startWaiting(def *berth.CheckDefinition) *waitingCheck {
	c := &waitingCheck{def: def, status: berth.StatusCritical}
	const confined = true // like every check of a label
	runner, err := h.runners.New(def, confined)
	if err != nil {
		c.output = err.Error()
		return c
	}
	counters := check.NewHysteresis(def)
	report := func(r check.Result) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.countRun(def.Kind(), r.Took)
		if r.Skipped {
			return
		}
		status, ok := counters.Next(r)
		if status != berth.StatusCritical || h.cfg.DiscardCheckOutput {
			r.Output = "" // only the cause of a failure is news
		}
		if ok && (status != c.status || r.Output != c.output) {
			c.status, c.output = status, r.Output
			h.entryChanged.Fire()
		}
	}
	c.job = h.scheduler.Start(check.Task{
		Run: runner, Interval: def.Interval.D(), Report: report, QuickUntil: time.Now().Add(check.QuickFor), Late: h.noteLate,
	})
	return c
}

// CheckResults returns the ID, type, status and output of the checks in a container's definition, except passive ones.
// The instance may be registered, waiting, or known from before a restart. A check without a result is critical, and
// one that was deregistered is left out.
func (a *Agent) CheckResults(def *berth.ServiceDefinition) (results []berth.Check) {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	owner, ids := def.Meta[berth.MetaOwner], def.CheckIDs()
	holder := h.source(berth.SourceDocker).services.get(def.ID)
	for i, c := range def.AllChecks() {
		r := berth.Check{CheckID: ids[i], Type: c.Kind()}
		waiting, saved := h.waiting[waitingKey{owner, def.ID, r.CheckID}], h.restored[r.CheckID]
		switch {
		case c.Passive:
			continue
		case holder != nil && holder.owner() == owner:
			registered := h.checks.get(r.CheckID)
			if registered == nil || registered.owner != owner {
				continue
			}
			r.Status, r.Output = registered.row.Status, registered.row.Output
		case waiting != nil:
			r.Status, r.Output = waiting.status, waiting.output
		case saved.Owner == owner:
			r.Status, r.Output = saved.Status, saved.Output
		}
		r.Status = cmp.Or(r.Status, berth.StatusCritical)
		results = append(results, r)
	}
	return results
}
