package agent

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"berth"
	"berth/agent/journal"
	"berth/internal/host/hostclock"
	"berth/internal/limits"
	"berth/internal/signal"
	"berth/internal/text/servicename"
)

// RegisterService registers a service for the API. It replaces what the API registered under that ID before and survives
// a restart. Checks that were registered for the service earlier stay, unless replaceChecks. It returns when the catalog
// has the service, or after 2 seconds; so do the methods below.
func (a *Agent) RegisterService(ctx context.Context, def *berth.ServiceDefinition, replaceChecks bool) error {
	w, checks, err := a.host.rules.service(def, berth.SourceAPI)
	if err != nil {
		return err
	}
	if len(def.Hosts) > 0 && a.cfg.AdmitHosts != nil {
		if err := a.cfg.AdmitHosts(w.def); err != nil {
			return err
		}
	}
	records := make([]journal.Record, 1+len(checks))
	if records[0], err = a.host.registrations.Encode(keyService+w.def.ID, w.def); err != nil {
		return err
	}
	for i := range checks {
		c := &checks[i]
		c.bundled = false // a check of the API stays when the definition of its service changes
		if records[1+i], err = a.host.registrations.Encode(keyCheck+c.def.ID, c.def); err != nil {
			return err
		}
	}
	return a.change(ctx, "service "+w.def.ID, func(h *host) error {
		if !replaceChecks {
			if err := h.limitChecks(w.def.ID, w.def.Tags, def.CheckIDs()...); err != nil {
				return err
			}
		}
		h.registerService(w, checks, records, replaceChecks)
		return nil
	})
}

// limitChecks refuses what would take a service above the limits, with the checks that it has already.
func (h *host) limitChecks(serviceID string, tags []string, checkIDs ...string) error {
	n := len(h.byService.get(serviceID))
	for _, id := range checkIDs {
		if c := h.checks.get(id); c == nil || servicename.Fold(c.def.ServiceID) != servicename.Fold(serviceID) {
			n++
		}
	}
	if err := limits.CheckInstance(tags, n); err != nil {
		return berth.Invalid(fmt.Sprintf("Service %q exceeds a limit: %v", serviceID, err))
	}
	return nil
}

// registerService takes the records of the service and its checks in that order.
func (h *host) registerService(w *wantedService, checks []wantedCheck, records []journal.Record, replaceChecks bool) {
	id, api, changed := w.def.ID, h.source(berth.SourceAPI), idSet{}
	if replaceChecks {
		for cid := range api.byService.get(id) {
			if !slices.ContainsFunc(checks, func(c wantedCheck) bool { return c.def.ID == cid }) {
				api.deleteCheck(cid)
				changed.add(cid)
			}
		}
	}
	for i := range checks {
		c := &checks[i]
		if api.setCheck(c.def.ID, c) {
			changed.add(c.def.ID)
			h.registrations.Put(records[1+i])
		}
	}
	if old := api.services.get(id); old == nil || !reflect.DeepEqual(old.def, w.def) {
		api.setService(w)
		h.registrations.Put(records[0])
	} else if svc := h.services.get(id); svc != nil && !slices.Equal(svc.row.Tags, w.row.Tags) {
		api.services.set(id, w) // the caller takes back the tags that others have set
	}
	h.disinherit(id)
	h.undropService(id, changed)
	h.refreshService(id)
	h.refreshChecks(changed)
}

// DeregisterService removes a service of any source. One of docker or config returns when its container is started again
// or the configuration is loaded again.
func (a *Agent) DeregisterService(ctx context.Context, id string) error {
	return a.change(ctx, "service "+id, func(h *host) error { return h.deregisterService(id) })
}

// RegisterCheck registers a check for the API: of the node, or of a service that is registered here. It survives a
// restart.
func (a *Agent) RegisterCheck(ctx context.Context, def *berth.CheckDefinition) error {
	w, err := a.host.rules.check(def, berth.SourceAPI)
	if err != nil {
		return err
	}
	for _, row := range a.ServicesWithID(w.def.ServiceID) {
		w = w.forService(row.ID) // after a rollback, only this spelling counts
	}
	id := w.def.ID
	record, err := a.host.registrations.Encode(keyCheck+id, w.def)
	if err != nil {
		return err
	}
	return a.change(ctx, "check "+id, func(h *host) error {
		if svc := h.services.get(w.def.ServiceID); svc != nil {
			if err := h.limitChecks(w.def.ServiceID, svc.row.Tags, id); err != nil {
				return err
			}
		} else if w.def.ServiceID != "" {
			return berth.ErrUnknownService
		}
		changed := idSet{}
		if h.source(berth.SourceAPI).setCheck(id, w) {
			changed.add(id)
			h.registrations.Put(record)
		}
		for _, s := range h.sources {
			if s.undrop(keyCheck + id) {
				changed.add(id)
			}
		}
		h.refreshChecks(changed)
		return nil
	})
}

// DeregisterCheck removes a check of any source.
func (a *Agent) DeregisterCheck(ctx context.Context, id string) error {
	return a.change(ctx, "check "+id, func(h *host) error { return h.deregisterCheck(id) })
}

// ServiceMaintenance puts a service into maintenance mode, by a critical check that survives a restart. nil ends the mode.
func (a *Agent) ServiceMaintenance(ctx context.Context, id string, m *berth.Maintenance) error {
	return a.maintain(ctx, &berth.CheckDefinition{ID: berth.ServiceMaintenancePrefix + id, Name: "Service Maintenance Mode", ServiceID: id}, "service", m)
}

// NodeMaintenance does the same for the node, and so for all services on it.
func (a *Agent) NodeMaintenance(ctx context.Context, m *berth.Maintenance) error {
	return a.maintain(ctx, &berth.CheckDefinition{ID: berth.NodeMaintenanceCheckID, Name: "Node Maintenance Mode"}, "node", m)
}

func (a *Agent) maintain(ctx context.Context, def *berth.CheckDefinition, what string, m *berth.Maintenance) error {
	def.Passive, def.Type, def.Status = true, berth.CheckMaintenance, berth.StatusCritical
	w := &wantedCheck{def: def}
	if m != nil {
		def.Notes, def.By = m.Reason, berth.AskedThrough(ctx).By
		if m.Reason == "" {
			def.Notes = "Maintenance mode is enabled for this " + what + ", but no reason was provided. This is a default message."
		}
		if m.For > 0 {
			def.Until = hostclock.Now(a.host.cfg.NodeID).Add(m.For).UnixNano()
			w.end = hostclock.Steady(time.Now()) + int64(m.For)
		}
	}
	return a.change(ctx, "maintenance mode", func(h *host) error {
		if def.ServiceID != "" && h.services.get(def.ServiceID) == nil {
			return berth.ErrUnknownService
		}
		s := h.source(sourceMaintenance)
		if m != nil {
			if def.ServiceID != "" {
				row := h.services.get(def.ServiceID).row
				def.Container = row.Meta[berth.MetaContainer]
				w = w.forService(row.ID) // after a rollback, only this spelling counts
			}
			if err := h.saveMaintenance(w); err != nil {
				return err
			}
		} else {
			s.deleteCheck(def.ID)
		}
		h.refreshCheck(def.ID)
		h.log.Info("maintenance mode changed", "service_id", def.ServiceID, "enabled", m != nil, "reason", def.Notes, "by", def.By)
		return nil
	})
}

// maintenanceLook is how often the clock is read during a maintenance with an end: somebody may set the clock.
const maintenanceLook = time.Minute

// timeLeft is for a maintenance with an end. Only one from an earlier boot goes by the wall clock.
func (h *host) timeLeft(w *wantedCheck) time.Duration {
	if w.end != 0 {
		return time.Duration(w.end - hostclock.Steady(time.Now()))
	}
	return time.Duration(w.def.Until - hostclock.Now(h.cfg.NodeID).UnixNano())
}

// redate corrects the saved and published end of a maintenance after a step of the clock.
func (h *host) redate(w *wantedCheck) {
	def := *w.def
	def.Until = hostclock.Now(h.cfg.NodeID).Add(h.timeLeft(w)).UnixNano()
	if time.Duration(def.Until-w.def.Until).Abs() < time.Second {
		return
	}
	_ = h.saveMaintenance(&wantedCheck{def: &def, end: w.end}) // it was encoded before
	h.refreshCheck(def.ID)
	signal.Wake(h.flush)
}

// endInTime ends a maintenance whose time is over. Otherwise it looks again later. The caller does not hold the mutex.
func (c *localCheck) endInTime() {
	h := c.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if !c.isCurrent() {
		return
	}
	w := &wantedCheck{def: c.def, end: c.endsAt}
	if left := h.timeLeft(w); left > 0 {
		c.end.Reset(min(left, maintenanceLook))
		h.redate(w)
		return
	}
	c.src.deleteCheck(c.id)
	h.why = berth.Origin{Cause: berth.CauseAgent, Text: "its time is over"}
	h.refreshCheck(c.id)
	h.why = berth.Origin{}
	signal.Wake(h.flush)
	h.log.Info("maintenance mode changed", "service_id", c.def.ServiceID, "enabled", false, "reason", "its time is over")
}
