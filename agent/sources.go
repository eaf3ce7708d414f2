package agent

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"

	"berth"
	"berth/agent/journal"
	"berth/internal/signal"
)

// sourceMaintenance is the source of the checks of maintenance mode.
const sourceMaintenance = "maintenance"

// ranking has the sources whose definitions win first.
var ranking = []string{sourceMaintenance, berth.SourceAPI, berth.SourceConfig, berth.SourceDocker}

// source is the desired set of one source.
type source struct {
	name      string
	replaced  bool // Replace was called since the start
	services  idMap[*wantedService]
	checks    idMap[*wantedCheck]
	byService idIndex // service ID -> IDs in checks
	spellings idIndex // keyService or keyCheck + an ID -> its spellings, if it has had several; the journal may have each

	// dropped are entries that a user deregistered, by "service:<id>" or "check:<id>", with their owner then. They are
	// not registered again until that owner has gone.
	dropped map[string]string
	journal *journal.Journal
	log     *slog.Logger
}

// wantedService is a valid and complete definition. It is never changed.
type wantedService struct {
	def *berth.ServiceDefinition
	row *berth.ServiceInstance
}

func (w *wantedService) owner() string { return w.row.Meta[berth.MetaOwner] }

// wantedCheck is a valid and complete definition. It is never changed.
type wantedCheck struct {
	def     *berth.CheckDefinition
	bundled bool  // belongs to a service definition: it counts only while that definition does
	end     int64 // hostclock.Steady at which a maintenance ends; 0: it has no end, or is from an earlier boot
}

// forService returns the check for another service, or for another spelling of its service's ID.
func (w *wantedCheck) forService(serviceID string) *wantedCheck {
	if w.def.ServiceID == serviceID {
		return w
	}
	def := *w.def
	def.ServiceID = serviceID
	if strings.HasPrefix(def.ID, berth.ServiceMaintenancePrefix) {
		def.ID = berth.ServiceMaintenancePrefix + serviceID
	}
	return &wantedCheck{def: &def, bundled: w.bundled, end: w.end}
}

// source finds or makes the source with that name.
func (h *host) source(name string) *source {
	for _, s := range h.sources {
		if s.name == name {
			return s
		}
	}
	s := &source{
		name: name, journal: h.registrations, log: h.log,
		services:  idMap[*wantedService]{},
		checks:    idMap[*wantedCheck]{},
		byService: newIndex(),
		spellings: newIndex(),
		dropped:   map[string]string{},
	}
	h.sources = append(h.sources, s)
	slices.SortFunc(h.sources, func(x, y *source) int {
		return cmp.Or(x.rank()-y.rank(), strings.Compare(x.name, y.name))
	})
	return s
}

func (s *source) rank() int {
	if i := slices.Index(ranking, s.name); i >= 0 {
		return i
	}
	return len(ranking)
}

// noteSpellings remembers two spellings of an ID, if they differ. kind is keyService or keyCheck.
func (s *source) noteSpellings(kind, one, other string) {
	if one != other {
		s.spellings.add(kind+one, one)
		s.spellings.add(kind+one, other)
	}
}

// replaceSpelling notes that a definition takes the place of another, and warns once if their IDs differ in case.
func (s *source) replaceSpelling(kind, old, id string) {
	if old != id && s.name == berth.SourceAPI && s.spellings.get(kind+id) == nil {
		s.log.Warn("IDs ignore case, so only the later of two registrations counts; to keep both, deregister the ID, "+
			"which removes both, and register each under an ID of its own", "registered", kind+id, "ignored", kind+old)
	}
	s.noteSpellings(kind, old, id)
}

// unsave removes all spellings of an ID from the journal, where their keys begin with prefix.
func (s *source) unsave(prefix, kind, id string) {
	s.journal.Remove(prefix + id)
	for other := range s.spellings.get(kind + id) {
		s.journal.Remove(prefix + other)
	}
}

// setService puts w into the set.
func (s *source) setService(w *wantedService) {
	if old := s.services.get(w.def.ID); old != nil {
		s.replaceSpelling(keyService, old.def.ID, w.def.ID)
	}
	s.services.set(w.def.ID, w)
}

// setCheck puts w into the set and tells whether that changes anything.
func (s *source) setCheck(id string, w *wantedCheck) bool {
	if old := s.checks.get(id); old != nil {
		if old.bundled == w.bundled && reflect.DeepEqual(old.def, w.def) {
			return false
		}
		s.replaceSpelling(keyCheck, old.def.ID, id)
		s.byService.remove(old.def.ServiceID, old.def.ID)
	}
	s.checks.set(id, w)
	if sid := w.def.ServiceID; sid != "" {
		s.byService.add(sid, id)
	}
	return true
}

// deleteCheck removes a check from the set and from the journal.
func (s *source) deleteCheck(id string) {
	if w := s.checks.get(id); w != nil {
		id = w.def.ID
		s.checks.remove(id)
		s.byService.remove(w.def.ServiceID, id)
	}
	switch s.name {
	case berth.SourceAPI:
		s.unsave(keyCheck, keyCheck, id)
	case sourceMaintenance:
		s.unsave(keyMaintenance, keyCheck, id)
	}
}

// deleteService removes a service from the set and from the journal.
func (s *source) deleteService(w *wantedService) {
	s.services.remove(w.def.ID)
	if s.name == berth.SourceAPI {
		s.unsave(keyService, keyService, w.def.ID)
	}
}

// Replace makes defs the complete set of services that source wants on this host. It changes only memory and wakes the
// sync loop. Definitions that are not valid are left out, the others are taken. The error names the invalid ones; for
// docker they are logged instead. The agent keeps defs: they must not be changed later.
func (a *Agent) Replace(source string, defs []berth.ServiceDefinition) error {
	if err := checkReplaceable(source); err != nil {
		return err
	}
	var errs []error
	services := make(idMap[*wantedService], len(defs))
	checks := idMap[*wantedCheck]{}
	invalid := map[string]string{}
	for i := range defs {
		w, cs, err := a.host.rules.service(&defs[i], source)
		if err != nil {
			invalid[cmp.Or(defs[i].ID, defs[i].Name)] = err.Error()
			errs = append(errs, serviceError(&defs[i], source, err))
			continue
		}
		if old := services.get(w.def.ID); old != nil && old.def.ID == w.def.ID {
			errs = append(errs, fmt.Errorf("service ID %q of %s is given twice; the last one counts", w.def.ID, source))
		}
		services.set(w.def.ID, w)
		for i := range cs {
			checks.set(cs[i].def.ID, &cs[i])
		}
	}
	h := a.host
	if source != berth.SourceDocker { // containers have no Hosts, and the reviewer itself passes them on
		defer h.reviewHosts()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return berth.ErrClosed
	}
	h.replaceServices(h.source(source), services, checks)
	err := errors.Join(errs...)
	if source == berth.SourceDocker {
		h.invalid = invalid
		h.warnInvalid(source, err)
		return nil
	}
	return err
}

// Refusal says why the service with this ID that a container wants is not in the catalog: its definition is not valid, or
// the catalog refused it. It is empty when the service is there or will be soon.
func (a *Agent) Refusal(id string) string {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	if why := a.host.invalid[id]; why != "" {
		return why
	}
	return a.host.logged["service "+id]
}

// Overdue reports whether a service is out of the catalog because a check was critical for longer
// than its DeregisterCriticalServiceAfter.
func (a *Agent) Overdue(id string) bool {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	svc := a.host.services.get(id)
	return svc != nil && svc.hidden
}

// warnInvalid logs the first error in a desired set, unless it was logged for the last set too.
func (h *host) warnInvalid(source string, err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if h.logged.isNew("invalid:"+source, text) {
		first, rest, _ := strings.Cut(text, "\n")
		args := []any{"source", source, "err", first}
		if rest != "" {
			args = append(args, "more", 1+strings.Count(rest, "\n"))
		}
		h.log.Warn("definitions are left out", args...)
	}
}

// ReplaceChecks makes defs the complete set of checks that source wants besides those in its service definitions: checks
// of the node, or of a service of any source.
func (a *Agent) ReplaceChecks(source string, defs []berth.CheckDefinition) error {
	if err := checkReplaceable(source); err != nil {
		return err
	}
	var errs []error
	checks := make(idMap[*wantedCheck], len(defs))
	for i := range defs {
		w, err := a.host.rules.check(&defs[i], source)
		if err != nil {
			errs = append(errs, checkError(&defs[i], source, err))
			continue
		}
		checks.set(w.def.ID, w)
	}
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return berth.ErrClosed
	}
	h.refreshChecks(h.source(source).replaceChecks(checks, false))
	return errors.Join(errs...)
}

// Validate says which definitions Replace and ReplaceChecks would refuse. It changes nothing.
func (a *Agent) Validate(source string, services []berth.ServiceDefinition, checks []berth.CheckDefinition) error {
	return Validate(a.cfg, source, services, checks)
}

// Validate is Agent.Validate without an agent.
func Validate(cfg Config, source string, services []berth.ServiceDefinition, checks []berth.CheckDefinition) error {
	r := rules{cfg, slog.New(slog.DiscardHandler)} // a raised interval is logged when the definition is used
	var errs []error
	for i := range services {
		if _, _, err := r.service(&services[i], source); err != nil {
			errs = append(errs, serviceError(&services[i], source, err))
		}
	}
	for i := range checks {
		if _, err := r.check(&checks[i], source); err != nil {
			errs = append(errs, checkError(&checks[i], source, err))
		}
	}
	return errors.Join(errs...)
}

func checkReplaceable(source string) error {
	switch source {
	case "", berth.SourceAPI, sourceMaintenance:
		return fmt.Errorf("source %q cannot be replaced as a set", source)
	}
	return nil
}

func serviceError(d *berth.ServiceDefinition, source string, err error) error {
	return fmt.Errorf("service %.200q of %s: %w", cmp.Or(d.ID, d.Name), source, err)
}

func checkError(d *berth.CheckDefinition, source string, err error) error {
	return fmt.Errorf("check %.200q of %s: %w", d.Name, source, err)
}

// replaceServices gives s a new set of services, with the checks in their definitions.
func (h *host) replaceServices(s *source, services idMap[*wantedService], checks idMap[*wantedCheck]) {
	if !s.replaced { // now it is known which of its services from the last run must leave the catalog
		s.replaced, h.dirty.compare = true, true
		signal.Wake(h.wake)
	}
	var renamed map[string]bool
	if s.name == berth.SourceDocker {
		renamed = h.followContainers(s, services)
	}
	changed := idSet{}
	for id, w := range s.services {
		if services[id] == nil {
			s.deleteService(w)
			changed.add(w.def.ID)
		}
	}
	for id, w := range services {
		old := s.services[id]
		if old == nil || !reflect.DeepEqual(old.def, w.def) {
			s.services[id] = w
			changed.add(w.def.ID)
		}
	}
	changedChecks := s.replaceChecks(checks, true)
	s.allowAgain(changed, changedChecks, !h.cleaned)
	if s.name == berth.SourceConfig {
		h.preferConfig(s, changed, changedChecks)
	}
	if s.name == berth.SourceDocker {
		h.retireInherited(s)
	}
	h.refreshRenamed(renamed)
	h.refreshServices(changed)
	h.refreshChecks(changedChecks)
	h.trimParked()
	if h.registrations.Pending() {
		signal.Wake(h.flush)
	}
}

// replaceChecks gives s a new set of checks, either all bundled ones or all others. It returns the IDs that changed.
func (s *source) replaceChecks(checks idMap[*wantedCheck], bundled bool) (changed idSet) {
	changed = idSet{}
	for id, w := range s.checks {
		if w.bundled == bundled && checks[id] == nil {
			s.deleteCheck(w.def.ID)
			changed.add(w.def.ID)
		}
	}
	for _, w := range checks {
		if s.setCheck(w.def.ID, w) {
			changed.add(w.def.ID)
		}
	}
	return changed
}

// preferConfig deletes what the API registered under an ID that config has too: the user who loads a changed file means
// that file to count.
func (h *host) preferConfig(config *source, changed, changedChecks idSet) {
	api := h.source(berth.SourceAPI)
	for id := range config.services {
		if w := api.services[id]; w != nil {
			api.deleteService(w)
			changed.add(w.def.ID)
		}
	}
	for id := range config.checks {
		if w := api.checks[id]; w != nil {
			api.deleteCheck(w.def.ID)
			changedChecks.add(w.def.ID)
		}
	}
}
