package agent

import (
	"errors"
	"math/rand/v2"
	"strings"
	"time"

	"berth"
	"berth/agent/check"
	"berth/internal/apitypes"
	"berth/internal/problems"
	"berth/internal/signal"
)

// localCheck is a check that counts on this host: its definition, its row for the catalog, and what runs it. The mutex of
// host guards all of it and is held in all methods, except where a comment says otherwise.
type localCheck struct {
	host     *host
	id       string
	src      *source
	def      *berth.CheckDefinition
	owner    string       // of its service
	row      *berth.Check // replaced at each change, never modified
	counters *check.Hysteresis

	job           *check.Job  // nil for passive, TTL and local alias checks
	expiry        *time.Timer // of a TTL check; fires at deadline or before
	deadline      time.Time   // when a TTL check must have been refreshed
	criticalSince time.Time
	restored      bool        // criticalSince is from before a restart
	removal       *time.Timer // for DeregisterCriticalServiceAfter
	end           *time.Timer // of a maintenance with an end; calls endInTime
	endsAt        int64       // see wantedCheck.end
	outputWaits   bool        // for host.writeOutputs
	quickUntil    time.Time   // see check.Task
	worked        bool        // see noteResult
	reasons       int         // outputs alone that were written at once since the status changed
}

// stop ends everything that runs for the check.
func (c *localCheck) stop() {
	for _, t := range []*time.Timer{c.expiry, c.removal, c.end} {
		if t != nil {
			t.Stop()
		}
	}
	if c.job != nil {
		c.job.Stop()
	}
}

// isCurrent is false after the check was removed or replaced. Timers and runs may still call it then.
func (c *localCheck) isCurrent() bool { return !c.host.closed && c.host.checks.get(c.id) == c }

// checkRow is the row of a check that has no result yet.
func checkRow(node string, def *berth.CheckDefinition, svc *localService) *berth.Check {
	row := &berth.Check{
		Node: node, CheckID: def.ID, Name: def.Name, Notes: def.Notes,
		ServiceID: def.ServiceID, Type: def.Type, DeregisterAfter: def.DeregisterCriticalServiceAfter,
		Until: def.Until, By: def.By,
	}
	row.Definition.AliasNode, row.Definition.AliasService = def.AliasNode, def.AliasService // problems are grouped by them
	if row.Type == "" {
		row.Type = def.Kind()
	}
	if svc != nil {
		row.ServiceName, row.ServiceTags = svc.row.Name, svc.row.Tags
	}
	row.Interval, row.Timeout = durationText(def, def.Interval), durationText(def, def.Timeout)
	return row
}

// durationText is as in Consul: a check of the node says "0s", one of a service says nothing.
func durationText(def *berth.CheckDefinition, d berth.Duration) string {
	if d == 0 && (def.ServiceID != "" || def.Passive) {
		return ""
	}
	return d.String()
}

// setService copies the name and tags of the service into the row.
func (c *localCheck) setService(svc *berth.ServiceInstance) {
	row := *c.row
	row.ServiceName, row.ServiceTags = svc.Name, svc.Tags
	c.row = &row
}

// firstStatus sets the status until the first result: the last known one of the same owner's check (old, or saved before
// a restart), else the one in the definition.
func (c *localCheck) firstStatus(old *localCheck) {
	last, saved := c.host.restored[c.id]
	delete(c.host.restored, c.id)
	c.row.Status, c.row.Output = c.def.Status, c.def.Output
	if c.row.Status == "" {
		c.row.Status = berth.StatusCritical
	}
	switch {
	case c.def.Passive:
	case old != nil:
		c.row.Status, c.row.Output = old.row.Status, old.row.Output
		c.criticalSince, c.restored = old.criticalSince, old.restored
	case saved && last.Owner == c.owner:
		c.row.Status, c.row.Output = last.Status, last.Output
		c.deadline = last.Deadline
		c.criticalSince, c.restored = last.Since, !last.Since.IsZero()
		if !last.void {
			c.counters.Restart()
		}
	}
	if c.host.cfg.DiscardCheckOutput {
		c.row.Output = keptOutput(c.row.Output)
	}
	c.worked = c.row.Status != berth.StatusCritical || c.row.TimedOut()
}

// start starts what the type of the check needs. old is the same owner's check that this one replaces, or nil.
func (c *localCheck) start(old *localCheck) {
	h, kind := c.host, c.def.Kind()
	switch {
	case h.closed:
	case c.def.Until != 0:
		c.end = time.AfterFunc(0, c.endInTime)
	case c.def.Passive:
	case kind == berth.CheckTTL:
		c.startTTL()
	case kind == berth.CheckAlias && isLocalAlias(h.cfg.Node, c.def):
		h.aliases.add(c.def.AliasService, c.id)
		c.followLocal()
	default:
		def := *c.def
		def.AcceptName = c.acceptName()
		runner, err := h.runners.New(&def, c.src.name == berth.SourceDocker)
		if err != nil {
			c.row.Status, c.row.Output = berth.StatusCritical, err.Error()
			return
		}
		switch {
		case c.worked || kind == berth.CheckAlias:
		case old != nil:
			c.quickUntil = old.quickUntil
		default:
			c.quickUntil = time.Now().Add(check.QuickFor)
		}
		c.job = h.scheduler.Start(check.Task{
			Run: runner, Interval: c.def.Interval.D(), Report: c.report, QuickUntil: c.quickUntil,
			Late: h.noteLate,
		})
		if old != nil && old.job != nil {
			c.counters.Adopt(old.counters)
		}
	}
}

// acceptName returns the name of AcceptStatus in the place where the user has defined the check.
func (c *localCheck) acceptName() string {
	svc := c.host.services.get(c.def.ServiceID)
	ofRegistrator := svc != nil && svc.row.Meta[apitypes.MetaRegistrator] != ""
	number, ofService := strings.CutPrefix(c.id, "service:"+c.def.ServiceID) // The second check has ":2".
	switch {
	case len(c.def.AcceptStatus) > 0: // A label for its port would override the one below.
		return "the statuses that it accepts"
	case c.src.name == berth.SourceDocker, ofRegistrator && ofService:
		return "the label SERVICE_CHECK" + strings.ReplaceAll(number, ":", "_") + "_ACCEPT_STATUS"
	case c.src.name == berth.SourceAPI && ofService:
		return "-check-accept-status, or to accept_status in the check's definition"
	}
	return "accept_status in the check's definition"
}

var errChecksWait = errors.New("checks run late, because those that hang hold the file descriptors " +
	"for checks: shorten their Timeout, or raise LimitNOFILE or ulimit -n")

func (h *host) noteLate() { h.overload.Note(h.log, errChecksWait) }

// Overload says why checks have run late in the last minute, or is nil.
func (a *Agent) Overload() error { return a.host.overload.Recent() }

// Findings implements problems.Source.
func (a *Agent) Findings() []problems.Finding { return problems.KindOverload.If(a.Overload()) }

// report receives the result of a run. The caller does not hold the mutex.
func (c *localCheck) report(r check.Result) {
	h := c.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if !c.isCurrent() {
		return
	}
	if c.def.Kind() == berth.CheckAlias {
		r.Took = 0 // it waited for a change
	}
	h.countRun(c.def.Kind(), r.Took)
	if r.Skipped {
		if !c.row.TimedOut() { // DNS depends on that mark
			c.setResult(c.row.Status, r.Output)
		}
		return
	}
	c.noteResult(r)
	status, ok := c.counters.Next(r)
	if !ok && (c.worked || !c.row.TimedOut()) { // else the failure that it answers with ends the hold
		h.log.Debug("check result is below its threshold", "check", c.id, "result", r.Status, "status", c.row.Status)
		return
	}
	c.setResult(status, c.output(r))
}

// outputNone stands for the empty output of a container's failed check, which would look as if the check had not run yet.
const outputNone = "no output"

// setResult has a new status written to the catalog at once, and new output alone after some time.
func (c *localCheck) setResult(status, output string) {
	h := c.host
	if h.cfg.DiscardCheckOutput {
		output = keptOutput(output)
	}
	if output == "" && status != berth.StatusPassing && isScheduled(c.def) && c.src.name == berth.SourceDocker {
		output = outputNone
	}
	old := c.row
	if old.Status == status && old.Output == output {
		return
	}
	row := *old
	row.Status, row.Output = status, output
	c.row = &row
	if old.Status == status && old.TimedOut() != row.TimedOut() { // DNS depends on it
		h.dirty.putCheck(c.id)
		h.saveStatus(c.id)
		h.notifyAndSync()
		return
	}
	if old.Status == status {
		h.notify()
		c.writeOutput(h.dirty)
		return
	}
	h.changes.Changed(keyCheck+c.id, "check changed its status", "check", c.id, "service_id", c.def.ServiceID, "was", old.Status, "is", status)
	h.statusChanges++
	c.outputWaits, c.reasons = false, 0
	h.dirty.putCheck(c.id)
	if c.def.Passive {
		h.because(keyCheck+c.id, c.src)
	}
	h.saveStatus(c.id)
	c.statusChanged()
	h.notifyAndSync()
}

// writeOutput has a change of output alone written, some time later. Outputs of passive checks are written at once, since
// their source reports only changes. So are the first ones of a check that fails: they say why, and a program that starts
// refuses connections before it says what is wrong.
func (c *localCheck) writeOutput(d *dirtySet) {
	const mostReasons = 3
	every := c.host.cfg.CheckUpdateInterval
	saysWhy := c.row.Status != berth.StatusPassing && c.reasons < mostReasons
	switch {
	case every <= 0 || c.def.Passive || saysWhy:
		c.reasons++
		d.putCheck(c.id)
		signal.Wake(c.host.wake)
	default:
		c.outputWaits = true
		if c.host.laterOutputs == nil {
			c.host.laterOutputs = time.AfterFunc(every/2+rand.N(every), c.host.writeOutputs)
		}
	}
}

// writeOutputs has all waiting outputs written in one log entry. The caller does not hold the mutex.
func (h *host) writeOutputs() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.laterOutputs = nil
	for _, c := range h.checks {
		if c.outputWaits {
			c.outputWaits = false
			h.dirty.putCheck(c.id)
		}
	}
	signal.Wake(h.wake)
}

// statusChanged updates what depends on the status of the check.
func (c *localCheck) statusChanged() {
	if c.row.Status == berth.StatusCritical {
		c.startRemoval()
	} else {
		c.criticalSince, c.restored = time.Time{}, false
		if c.removal != nil {
			c.removal.Stop()
			c.removal = nil
		}
		c.host.unhide(c.def.ServiceID)
	}
	c.host.refreshAliases(c.def.ServiceID)
}

// startRemoval starts the timer of DeregisterCriticalServiceAfter.
func (c *localCheck) startRemoval() {
	after := c.def.DeregisterCriticalServiceAfter.D()
	if c.criticalSince.IsZero() {
		c.criticalSince = time.Now()
		if after > 0 {
			c.host.saveStatus(c.id)
		}
	}
	if after <= 0 || c.def.ServiceID == "" || c.removal != nil || c.host.closed {
		return
	}
	wait := max(after-time.Since(c.criticalSince), 0)
	if c.restored { // the service may have recovered during the restart: give the check time for a result
		wait = max(wait, min(after, max(10*time.Second, c.def.Timeout.D())))
	}
	c.removal = time.AfterFunc(wait, c.removeService)
}

// removeService removes the service of a check that was critical for too long. One of the API is gone for good. One of
// docker or config is hidden until the check recovers. The caller does not hold the mutex.
func (c *localCheck) removeService() {
	h, id := c.host, c.def.ServiceID
	h.mu.Lock()
	svc := h.services.get(id)
	if !c.isCurrent() || c.row.Status != berth.StatusCritical || svc == nil || svc.hidden {
		h.mu.Unlock()
		return
	}
	h.log.Warn("service is deregistered since its check was critical for too long", "service", svc.row.Name,
		"id", id, "check", c.id, "after", c.def.DeregisterCriticalServiceAfter.String())
	h.why = berth.Origin{Cause: berth.CauseCheck, Text: c.row.Name + " was critical for " + c.def.DeregisterCriticalServiceAfter.String()}
	if svc.src.name == berth.SourceAPI {
		h.dropService(id)
	} else {
		h.hide(id, svc)
	}
	h.why = berth.Origin{}
	h.mu.Unlock()
	if err := h.registrations.Commit(); err != nil {
		h.log.Error("deregistration could not be saved, so a restart would bring the service back", "id", id, "err", err)
	}
}
