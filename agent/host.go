package agent

import (
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/agent/check"
	"berth/internal/flap"
	"berth/internal/limits/overload"
	"berth/internal/signal"
	"berth/internal/text/servicename"
)

// host holds the services and checks of this host: what the sources want, and what counts of that.
type host struct {
	cfg       Config
	log       *slog.Logger
	changes   flap.Log // of services and of checks' statuses
	rules     rules
	runners   *check.Runners
	scheduler *check.Scheduler
	overload  overload.Record
	wake      chan struct{} // has one slot; tells the sync loop that dirty has something

	mu sync.Mutex // guards everything below; no I/O and no call to other components while it is held
	desired
	effective
	saved
	views
	waiting map[waitingKey]*waitingCheck
	dirty   *dirtySet
	why     berth.Origin // of the change that is being made; the zero value leaves it to the source
	logged  lastLogged
	closed  bool

	laterOutputs *time.Timer // calls writeOutputs; nil: no output waits
}

// desired is what the sources want.
type desired struct {
	sources []*source         // highest rank first
	waitEnd time.Time         // until then, services of sources that have not called Replace stay in the catalog
	invalid map[string]string // service ID -> why the definition that docker has for it was refused
	parked  []string          // service IDs of the drains that wait for their containers, oldest first
}

// effective is what counts of that, after conflicts between sources are resolved.
type effective struct {
	services  idMap[*localService] // by service ID
	checks    idMap[*localCheck]   // by check ID
	byService idIndex              // service ID -> its check IDs; "": those of the node
	aliases   idIndex              // service ID -> IDs of the alias checks that follow it; "": this node

	servicesByName idIndex

	byHost       idIndex                      // one of Hosts -> the IDs of the services that have it
	unreviewed   idSet                        // of those, the ones that have changed since ServicesToReview
	hostsChanged bool                         // one has changed since reviewHosts
	grants       map[string]map[string]string // see GrantHosts
}

func newEffective() effective {
	return effective{
		services: idMap[*localService]{}, checks: idMap[*localCheck]{},
		byService: newIndex(), aliases: newIndex(), servicesByName: newIndex(),
		byHost: newIndex(), unreviewed: idSet{}, grants: map[string]map[string]string{},
	}
}

// localService is the instance that this host registers under its ID.
type localService struct {
	src    *source
	want   *wantedService
	row    *berth.ServiceInstance // want.row, or a copy with its grant or the tags of the catalog
	hidden bool                   // not in the catalog, since a check was critical for too long; its checks go on
}

type idSet map[string]struct{}

func (s idSet) add(id string) { s[id] = struct{}{} }

// lastLogged is the last message about each entry, so that a message is not repeated.
type lastLogged map[string]string

// isNew remembers text, and tells whether it differs from the last one. "" forgets the entry.
func (l lastLogged) isNew(entry, text string) bool {
	if text == "" {
		delete(l, entry)
		return false
	}
	last := l[entry]
	l[entry] = text
	return last != text
}

func newHost(cfg Config) *host {
	h := &host{
		cfg: cfg, log: cfg.Logger, changes: flap.Log{Logger: cfg.Logger}, rules: rules{cfg, cfg.Logger},
		runners: check.NewRunners(check.Config{
			Logger: cfg.Logger, OutputMax: cfg.CheckOutputMaxSize, Docker: cfg.Docker, Nodes: cfg.Nodes, TLS: cfg.CheckTLS, Own: cfg.Own,
		}),
		scheduler: check.NewScheduler(),
		wake:      make(chan struct{}, 1),
		desired:   desired{waitEnd: time.Now().Add(cfg.AwaitSources)},
		effective: newEffective(),
		saved:     saved{flush: make(chan struct{}, 1), restored: map[string]savedStatus{}, unsaved: idSet{}, sentTags: map[string]sentTags{}},
		waiting:   map[waitingKey]*waitingCheck{},
		dirty:     newDirtySet(),
		logged:    lastLogged{},
	}
	h.dirty.compare = true
	return h
}

// close stops the timers of all checks and makes later calls fail.
func (h *host) close() {
	h.mu.Lock()
	for _, c := range h.checks {
		c.stop()
		if c.expiry != nil || c.removal != nil { // the clock may have been stepped since their dates were saved
			h.saveStatus(c.id)
		}
	}
	h.saveStatuses()
	h.closed = true
	if h.laterOutputs != nil {
		h.laterOutputs.Stop()
	}
	h.mu.Unlock()
	h.changes.Flush()
	h.runners.Close()
}

// winner is the definition that counts for a service ID; nil: none does. h.mu is held, as in all methods below.
func (h *host) winner(id string) (*source, *wantedService) {
	for _, s := range h.sources {
		if w := s.services.get(id); w != nil && !s.isDropped(keyService+w.def.ID, w.owner()) {
			return s, w
		}
	}
	return nil, nil
}

// winnerCheck is the definition that counts for a check ID.
func (h *host) winnerCheck(id string) (*source, *wantedCheck) {
	for _, s := range h.sources {
		w := s.checks.get(id)
		if w == nil {
			continue
		}
		svc := h.services.get(w.def.ServiceID)
		if w.def.ServiceID != "" && (svc == nil || w.bundled && svc.src != s) {
			continue
		}
		if s.isDropped(keyCheck+w.def.ID, ownerOf(svc)) {
			continue
		}
		if svc != nil {
			w = aimAt(w.forService(svc.row.ID), svc.want.def, h.cfg.Address)
		}
		return s, w
	}
	return nil, nil
}

func ownerOf(svc *localService) string {
	if svc == nil {
		return ""
	}
	return svc.want.owner()
}

// refreshServices makes the services with these IDs, and their checks, what the sources want.
func (h *host) refreshServices(ids idSet) {
	for id := range ids {
		h.refreshService(id)
	}
}

func (h *host) refreshService(id string) {
	s, w := h.winner(id)
	old := h.services.get(id)
	switch {
	case w == nil && old != nil:
		h.removeService(old.row.ID, old)
	case w != nil && (old == nil || old.want != w || old.src != s):
		h.putService(w.def.ID, old, &localService{src: s, want: w, row: h.grantedRow(w)})
	}
	h.warnConflict(id, s)
	checks := idSet{}
	maps.Copy(checks, h.byService.get(id))
	for _, src := range h.sources {
		maps.Copy(checks, src.byService.get(id))
	}
	h.refreshChecks(checks)
}

func (h *host) putService(id string, old, svc *localService) {
	h.setService(id, svc)
	h.endOldMaintenance(id, svc)
	h.redefineTags(id, old, svc)
	if old != nil && !old.hidden && sameService(old.row, svc.row) {
		svc.row = old.row
		return
	}
	if old != nil && old.hidden && old.src == svc.src && old.want.owner() == svc.want.owner() {
		svc.hidden = true
		return
	}
	h.writeService(id)
	if old == nil {
		args := []any{"service", svc.row.Name, "id", id, "source", svc.src.name}
		if h.loading {
			h.log.Debug("service registered", args...)
		} else {
			h.changes.Changed(keyService+id, "service registered", args...)
		}
	}
	h.notifyAndSync()
	h.refreshAliases(id)
}

// endOldMaintenance ends the maintenance of a container whose ID a service of another source has taken, or whose time
// was over while it was stopped.
func (h *host) endOldMaintenance(id string, svc *localService) {
	s, cid := h.source(sourceMaintenance), berth.ServiceMaintenancePrefix+id
	if w := s.checks.get(cid); w != nil && w.def.Container != "" &&
		(w.def.Container != svc.row.Meta[berth.MetaContainer] || w.def.Until != 0 && h.timeLeft(w) <= 0) {
		s.deleteCheck(cid)
		signal.Wake(h.flush)
	}
}

// causes are why a source changes what it wants.
var causes = map[string]string{berth.SourceDocker: berth.CauseContainer, berth.SourceConfig: berth.CauseFile, berth.SourceAPI: berth.CauseAPI}

// because keeps why a dirty entry has changed, for the history of the catalog.
func (h *host) because(entry string, s *source) {
	why := h.why
	if why.Cause == "" && !h.loading {
		why.Cause = causes[s.name]
	}
	h.dirty.why[entry] = why
}

// writeService has the next round write a service with all its checks.
func (h *host) writeService(id string) {
	h.dirty.putService(id)
	h.because(keyService+id, h.services.get(id).src)
	for cid := range h.byService.get(id) {
		h.dirty.putCheck(cid)
	}
}

// removeService removes a service, with the checks on it that came by the API or are of maintenance mode. The maintenance of a
// container is kept: it goes on when the container starts again.
func (h *host) removeService(id string, old *localService) {
	h.setService(id, nil)
	h.tagsChanged(id, old.row)
	h.dirty.removeService(id, old.row.Meta[berth.MetaOwner])
	h.because(keyService+id, old.src)
	for _, name := range []string{berth.SourceAPI, sourceMaintenance} {
		s := h.source(name)
		for cid := range s.byService.get(id) {
			if s.checks.get(cid).def.Container == "" {
				s.deleteCheck(cid)
			} else {
				h.park(id)
			}
		}
	}
	h.changes.Changed(keyService+id, "service deregistered", "service", old.row.Name, "id", id, "source", old.src.name)
	h.notifyAndSync()
}

// warnConflict logs when another source than the winner wants the same service ID.
func (h *host) warnConflict(id string, winner *source) {
	var loser string
	for _, s := range h.sources {
		if s != winner && winner != nil && s.services.get(id) != nil {
			loser = s.name
		}
	}
	if h.logged.isNew("conflict:"+servicename.Fold(id), loser) {
		h.log.Warn("two sources want the same service ID; give one of them another ID",
			"id", id, "registered", winner.name, "ignored", loser)
	}
}

// refreshChecks makes the checks with these IDs what the sources want.
func (h *host) refreshChecks(ids idSet) {
	for id := range ids {
		h.refreshCheck(id)
	}
}

func (h *host) refreshCheck(id string) {
	s, w := h.winnerCheck(id)
	old := h.checks.get(id)
	switch {
	case w == nil && old == nil:
		return
	case w == nil:
		h.removeCheck(old.id, old)
		return
	case old == nil:
		h.putCheck(w.def.ID, s, w, nil)
		return
	}
	svc := h.services.get(w.def.ServiceID)
	sameOwner := old.owner == ownerOf(svc) && old.src == s
	switch {
	case sameOwner && onlyResultDiffers(old.def, w.def):
		old.def = w.def
		old.reportPassive(w.def.Status, w.def.Output)
	case !sameOwner || !reflect.DeepEqual(old.def, w.def):
		h.putCheck(w.def.ID, s, w, old)
	case svc != nil && (old.row.ServiceName != svc.row.Name || !slices.Equal(old.row.ServiceTags, svc.row.Tags)):
		old.setService(svc.row)
		h.dirty.putCheck(old.id)
		h.notifyAndSync()
	}
}

// onlyResultDiffers tells whether the source of a passive check reports a new result and nothing else.
func onlyResultDiffers(old, now *berth.CheckDefinition) bool {
	if !old.Passive || !now.Passive || now.Status == "" {
		return false
	}
	x := *old
	x.Status, x.Output = now.Status, now.Output
	return reflect.DeepEqual(&x, now) && (old.Status != now.Status || old.Output != now.Output)
}

// putCheck makes w the effective check and starts it. When old belongs to the same owner, the check keeps its status.
func (h *host) putCheck(id string, s *source, w *wantedCheck, old *localCheck) {
	svc := h.services.get(w.def.ServiceID)
	c := &localCheck{host: h, id: id, src: s, def: w.def, owner: ownerOf(svc), row: checkRow(h.cfg.Node, w.def, svc)}
	c.counters, c.endsAt = check.NewHysteresis(w.def), w.end
	var same *localCheck // old, unless that belonged to another owner
	if old != nil && old.owner == c.owner {
		same = old
	}
	c.firstStatus(same)
	if old != nil {
		old.stop()
		h.detach(old)
	}
	h.attach(c)
	c.start(same)
	if s.name == berth.SourceDocker && !w.def.Passive && w.def.Status != "" {
		h.saveStatus(id) // after a restart, the definition lacks the status with which it took its ID over
	} else if old == nil && c.worked && isScheduled(w.def) {
		h.saveStatus(id) // with this boot, even if no result ever changes it
	}
	if old != nil && old.id != id { // the saved status moves to the new spelling
		h.saveStatus(old.id)
		h.saveStatus(id)
	}
	if old == nil || !sameCheck(old.row, c.row) {
		h.dirty.putCheck(id)
		h.because(keyCheck+id, s)
	}
	c.statusChanged()
	h.unhide(w.def.ServiceID)
	h.notifyAndSync()
}

func (h *host) removeCheck(id string, c *localCheck) {
	c.stop()
	h.detach(c)
	h.dirty.removeCheck(id)
	h.because(keyCheck+id, c.src)
	h.unsaved.add(id)
	delete(h.restored, id)
	h.unhide(c.def.ServiceID)
	h.refreshAliases(c.def.ServiceID)
	h.notifyAndSync()
}

// hide takes a service out of the catalog. Its checks go on.
func (h *host) hide(id string, svc *localService) {
	svc.hidden = true
	h.dirty.removeService(id, svc.want.owner())
	h.because(keyService+id, svc.src)
	h.notifyAndSync()
}

// unhide registers a hidden service again, when no critical check keeps it out of the catalog any more.
func (h *host) unhide(id string) {
	svc := h.services.get(id)
	if svc == nil || !svc.hidden {
		return
	}
	for cid := range h.byService.get(id) {
		c := h.checks.get(cid)
		if c.def.DeregisterCriticalServiceAfter > 0 && c.row.Status == berth.StatusCritical {
			return
		}
	}
	svc.hidden = false
	h.writeService(id)
	h.log.Info("service is registered again since its checks recovered", "service", svc.row.Name, "id", id)
	h.notifyAndSync()
}

// isPublished tells whether the catalog may have a check: its service must not be hidden.
func (h *host) isPublished(c *localCheck) bool {
	svc := h.services.get(c.def.ServiceID)
	return c.def.ServiceID == "" || (svc != nil && !svc.hidden)
}
