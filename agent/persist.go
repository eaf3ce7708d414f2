package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"berth"
	"berth/agent/journal"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/host/boot"
	"berth/internal/host/hostclock"
	"berth/internal/signal"
)

// Keys in the journal of registrations.
const (
	keyService     = "service:"     // + ID: a service of the API, without its checks
	keyCheck       = "check:"       // + ID: a check of the API
	keyMaintenance = "maintenance:" // + check ID: a check of maintenance mode
	keyDrop        = "drop:"        // + source/service:ID or source/check:ID: the owner of a dropped entry
)

// saved is what survives a restart.
type saved struct {
	registrations *journal.Journal // changes are on disk before the caller is answered
	statuses      *journal.Journal // last status of each check; synced to disk only for ttlFailed
	syncStatuses  func() error
	ttlFailed     atomic.Bool // a TTL check has reported a failure, which no later run would find again
	boot          boot.ID
	flush         chan struct{}          // has one slot; tells saveLoop that there is something to write
	unsaved       idSet                  // IDs of checks whose status must be saved
	restored      map[string]savedStatus // statuses from before a restart or rename, until their checks are registered
	receipts      map[string]receipt     // of what was taken over from Consul, by key of the entry
	sentTags      map[string]sentTags    // by service ID
	loading       bool                   // registrations are being loaded; they are logged at debug level
	cleaned       bool                   // see dropMissing
}

// savedStatus is a value in the journal of statuses, under the ID of the check.
type savedStatus struct {
	Status   string    `json:"status"`
	Output   string    `json:"output,omitempty"`
	Owner    string    `json:"owner,omitempty"`   // of its service then
	Deadline time.Time `json:"deadline,omitzero"` // of a TTL check
	Since    time.Time `json:"since,omitzero"`    // when it became critical; for DeregisterCriticalServiceAfter
	Boot     boot.ID   `json:"boot,omitzero"`     // of a check that the agent runs; 0.4.0 ignores it

	void bool // the result was from before this boot
}

// savedCheck is a value in the journal of registrations. Only a maintenance with an end has more than its definition.
type savedCheck struct {
	berth.CheckDefinition
	Boot        boot.ID `json:",omitzero"`
	UntilUptime int64   `json:",omitzero"` // nanoseconds after that boot
}

// saveMaintenance adds or replaces a maintenance check. The caller refreshes it.
func (h *host) saveMaintenance(w *wantedCheck) error {
	saved := savedCheck{CheckDefinition: *w.def}
	if w.end != 0 {
		saved.Boot, saved.UntilUptime = h.boot, w.end-hostclock.SteadyAtBoot()
	}
	if err := h.registrations.Set(keyMaintenance+w.def.ID, &saved); err != nil {
		return err
	}
	h.source(sourceMaintenance).setCheck(w.def.ID, w)
	return nil
}

// outputBooted replaces a result from before this boot.
const outputBooted = "no result since the host has booted"

func (c *localCheck) savedStatus() savedStatus {
	st := savedStatus{Status: c.row.Status, Output: c.row.Output, Owner: c.owner, Deadline: c.deadline}
	if c.def.DeregisterCriticalServiceAfter > 0 {
		st.Since = c.criticalSince
	}
	if isScheduled(c.def) {
		st.Boot = c.host.boot
	}
	return st
}

// date returns a monotonic time as the wall clock would show it, even if that was stepped since.
func (h *host) date(t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return hostclock.Now(h.cfg.NodeID).Add(time.Until(t))
}

// makeMonotonic keeps later steps of the clock from moving the saved times.
func (st *savedStatus) makeMonotonic(wall time.Time) {
	if !st.Deadline.IsZero() {
		st.Deadline = time.Now().Add(st.Deadline.Sub(wall))
	}
	if !st.Since.IsZero() {
		st.Since = time.Now().Add(min(st.Since.Sub(wall), 0))
	}
}

// KnowsService reports whether the agent has a service with this ID, or whether its journal shows that the API had
// registered one. The journal keeps a deregistered service until it is compacted.
func (a *Agent) KnowsService(id string) bool {
	lines, _ := os.ReadFile(datadir.ServiceJournal.In(a.host.cfg.DataDir).Path) // New has reported a journal that cannot be read
	key, _ := json.Marshal(keyService + id)                                     // a string
	return len(a.ServicesWithID(id)) > 0 || bytes.Contains(lines, append([]byte(`"k":`), key...))
}

// openJournals opens both journals and loads what they have. Only New calls it.
func (h *host) openJournals() (err error) {
	if h.registrations, err = journal.Open(datadir.ServiceJournal.In(h.cfg.DataDir).Path, true, h.log); err != nil {
		return err
	}
	if h.statuses, err = journal.Open(datadir.CheckJournal.In(h.cfg.DataDir).Path, false, h.log); err != nil {
		return errors.Join(err, h.registrations.Close())
	}
	h.boot = boot.Current()
	h.syncStatuses = func() error { return disk.Sync(datadir.CheckJournal.In(h.cfg.DataDir).Path) }
	if dir := datadir.Consul(h.cfg.DataDir); dir != "" {
		if err := h.takeOver(dir); err != nil {
			return errors.Join(err, h.statuses.Close(), h.registrations.Close())
		}
	}
	h.statuses.Entries(func(id string, value []byte) {
		var st savedStatus
		if err := json.Unmarshal(value, &st); err != nil {
			h.log.Error("saved check status cannot be read and is ignored", "check", id, "err", err)
			return
		}
		if st.void = st.Boot.Differs(h.boot); st.void {
			st.Status, st.Output = berth.StatusCritical, outputBooted
		}
		st.makeMonotonic(hostclock.Now(h.cfg.NodeID))
		h.restored[id] = st
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	h.loadRegistrations()
	signal.Wake(h.flush) // so that a damaged journal is rewritten
	return nil
}

func (h *host) loadRegistrations() {
	services, checks := idSet{}, idSet{}
	h.registrations.Replay(func(key string, value []byte) {
		if err := h.loadEntry(key, value, services, checks); err != nil {
			h.log.Error("saved registration cannot be used and is ignored", "key", key, "err", err)
		}
	})
	h.loading = true
	h.refreshServices(services)
	if len(services)+len(checks) > 0 {
		h.log.Info("saved registrations loaded", "services", len(services), "checks", len(checks))
	}
	h.refreshChecks(checks)
	h.loading = false
}

func (h *host) loadEntry(key string, value []byte, services, checks idSet) error {
	kind, id, _ := strings.Cut(key, ":")
	switch kind + ":" {
	case keyGrant:
		return h.loadGrant(id, value)
	case keyTags:
		return h.loadSentTags(id, value)
	case keyDrop:
		name, entry, _ := strings.Cut(id, "/")
		var owner string
		if err := json.Unmarshal(value, &owner); err != nil {
			return err
		}
		h.source(name).dropped[entry] = owner
	case keyService:
		var def berth.ServiceDefinition
		if err := json.Unmarshal(value, &def); err != nil {
			return err
		}
		w, _, err := h.rules.service(&def, berth.SourceAPI)
		if err != nil {
			return err
		}
		h.source(berth.SourceAPI).setService(w)
		services.add(id)
	case keyMaintenance, keyCheck:
		var saved savedCheck
		if err := json.Unmarshal(value, &saved); err != nil {
			return err
		}
		source, w := sourceMaintenance, &wantedCheck{def: &saved.CheckDefinition}
		if saved.Boot.Kernel != "" && saved.Boot == h.boot {
			w.end = hostclock.SteadyAtBoot() + saved.UntilUptime
		}
		if kind+":" == keyCheck {
			var err error
			if w, err = h.rules.check(w.def, berth.SourceAPI); err != nil {
				return err
			}
			source = berth.SourceAPI
		}
		if w.def.Container != "" {
			h.park(w.def.ServiceID)
		}
		h.source(source).setCheck(id, w)
		checks.add(id)
	}
	return nil
}

// dropMissing deletes what was saved for services that have not come back since the start. Every compare calls it; it
// does its work once, when all sources had their time. The drain of a container stays, since it may only be stopped.
func (h *host) dropMissing() {
	if h.cleaned || time.Now().Before(h.waitEnd) {
		return
	}
	for _, name := range h.cfg.Sources {
		if !h.source(name).replaced {
			return
		}
	}
	h.cleaned = true
	for id := range h.restored {
		h.statuses.Remove(id)
	}
	clear(h.restored)
	for _, name := range []string{berth.SourceAPI, sourceMaintenance} {
		s := h.source(name)
		for _, w := range s.checks {
			if w.def.ServiceID != "" && h.services.get(w.def.ServiceID) == nil && w.def.Container == "" {
				h.log.Info("saved check is dropped, because its service has not come back", "check", w.def.ID, "service_id", w.def.ServiceID)
				s.deleteCheck(w.def.ID)
			}
		}
	}
	signal.Wake(h.flush)
}

// saveStatus has saveLoop save the status of a check.
func (h *host) saveStatus(id string) {
	if h.statuses == nil {
		return
	}
	h.unsaved.add(id)
	signal.Wake(h.flush)
}

// saveStatuses puts the unsaved statuses into the buffer of the journal.
func (h *host) saveStatuses() {
	for id := range h.unsaved {
		c := h.checks.get(id)
		if c == nil || c.id != id || c.def.Passive {
			h.statuses.Remove(id)
			continue
		}
		st := c.savedStatus()
		st.Deadline, st.Since = h.date(st.Deadline), h.date(st.Since)
		if err := h.statuses.Set(id, st); err != nil {
			h.log.Error("check status cannot be saved", "check", id, "err", err)
		}
	}
	h.unsaved = idSet{} // a cleared map stays as slow to range over as when it was full
}

// commitStatuses writes the unsaved statuses now.
func (h *host) commitStatuses() error {
	h.mu.Lock()
	h.saveStatuses()
	h.mu.Unlock()
	return h.statuses.Commit()
}

// saveEvery is how long statuses are collected before they are written.
const saveEvery = 100 * time.Millisecond

// saveLoop writes statuses, and registrations whose first write failed, until ctx ends.
func (h *host) saveLoop(ctx context.Context) error {
	retry := backoff.Backoff{Min: time.Second, Max: 30 * time.Second}
	failing := false
	for signal.Await(ctx, h.flush) {
		if backoff.Sleep(ctx, saveEvery) != nil {
			return nil
		}
		durable := h.ttlFailed.Swap(false)
		err := h.commitStatuses()
		if durable && err == nil { // after an error the next commit rewrites the file, and syncs it
			err = h.syncStatuses()
		}
		if h.registrations.Pending() {
			err = errors.Join(err, h.registrations.Commit())
		}
		if err == nil {
			failing = false
			retry.Reset()
			continue
		}
		if !failing {
			h.log.Error("cannot write to the data directory; trying again", "dir", h.cfg.DataDir, "err", err)
		}
		failing = true
		if retry.Wait(ctx) != nil {
			return nil
		}
		signal.Wake(h.flush)
	}
	return nil
}
