package agent

import (
	"context"
	"slices"
	"strings"

	"berth"
)

// Forget removes a service or check that was deregistered in the catalog through this agent, so that the next compare
// does not register it again. It returns false when this agent has no such entry. An entry of the API is deleted. One of
// docker or config returns when its container is started again or the configuration is loaded again.
func (a *Agent) Forget(ctx context.Context, d *berth.Deregistration) bool {
	if !strings.EqualFold(d.Node, a.cfg.Node) || (d.Datacenter != "" && d.Datacenter != a.cfg.Datacenter) {
		return false
	}
	r, err := a.locked(ctx, func(h *host) error { return h.forget(d) })
	if err != nil {
		return false
	}
	if err := a.host.registrations.Commit(); err != nil {
		a.host.log.Error("deregistration could not be saved, so a restart would bring the entry back",
			"service_id", d.ServiceID, "check", d.CheckID, "err", err)
	}
	a.await(ctx.Done(), r)
	return true
}

func (h *host) forget(d *berth.Deregistration) error {
	if d.ServiceID == "" {
		return h.deregisterCheck(d.CheckID)
	}
	if svc := h.services.get(d.ServiceID); svc != nil && d.Owner != "" && d.Owner != svc.want.owner() {
		return berth.ErrUnknownService
	}
	return h.deregisterService(d.ServiceID)
}

func (h *host) deregisterService(id string) error {
	for _, s := range h.sources {
		if w := s.services.get(id); w != nil {
			s.noteSpellings(keyService, w.def.ID, id)
		}
	}
	if h.services.get(id) == nil {
		return h.unlessRespelt(keyService+id, berth.ErrUnknownService)
	}
	h.dropService(id)
	return nil
}

func (h *host) deregisterCheck(id string) error {
	for _, s := range h.sources {
		if w := s.checks.get(id); w != nil {
			s.noteSpellings(keyCheck, w.def.ID, id)
		}
	}
	if h.checks.get(id) == nil {
		return h.unlessRespelt(keyCheck+id, berth.ErrUnknownCheck)
	}
	h.dropCheck(id)
	return nil
}

// unlessRespelt returns the error, unless the ID has had several spellings: clients may deregister each of them.
func (h *host) unlessRespelt(key string, unknown error) error {
	if slices.ContainsFunc(h.sources, func(s *source) bool { return s.spellings.get(key) != nil }) {
		return nil
	}
	return unknown
}

// dropService removes a service. What the API registered is deleted; what docker or config wants under the same ID is
// then registered in its place. Otherwise the service is dropped from all sources.
func (h *host) dropService(id string) {
	if api := h.source(berth.SourceAPI); api.services.get(id) != nil {
		api.deleteService(api.services.get(id))
		checks := idSet{}
		for cid := range api.byService.get(id) {
			checks.add(cid)
			api.deleteCheck(cid)
		}
		h.refreshService(id)
		h.refreshChecks(checks)
		return
	}
	for _, s := range h.sources {
		if w := s.services.get(id); w != nil {
			s.drop(keyService+w.def.ID, w.owner())
		}
	}
	h.refreshService(id)
}

// dropCheck removes a check from all sources.
func (h *host) dropCheck(id string) {
	for _, s := range h.sources {
		w := s.checks.get(id)
		switch {
		case w == nil:
		case s.name == berth.SourceAPI || s.name == sourceMaintenance:
			s.deleteCheck(id)
		default:
			s.drop(keyCheck+w.def.ID, ownerOf(h.services.get(w.def.ServiceID)))
		}
	}
	h.refreshCheck(id)
}

// drop keeps an entry of the set from being registered while it has this owner.
func (s *source) drop(key, owner string) {
	s.dropped[key] = owner
	if s.name == berth.SourceDocker { // a restart loads config again, which ends its drops
		_ = s.journal.Set(keyDrop+s.name+"/"+key, owner) // a string can always be encoded
	}
}

func (s *source) isDropped(key, owner string) bool {
	last, ok := s.dropped[key]
	return ok && last == owner
}

// undrop ends a drop and tells whether there was one.
func (s *source) undrop(key string) bool {
	if _, ok := s.dropped[key]; !ok {
		return false
	}
	delete(s.dropped, key)
	s.journal.Remove(keyDrop + s.name + "/" + key)
	return true
}

// undropService ends the drops of a service that the API registers, and of its checks.
func (h *host) undropService(id string, changedChecks idSet) {
	for _, s := range h.sources {
		s.undrop(keyService + id)
		if w := s.services.get(id); w != nil {
			s.undrop(keyService + w.def.ID)
		}
		for cid := range s.byService.get(id) {
			if s.undrop(keyCheck + cid) {
				changedChecks.add(cid)
			}
		}
	}
}

// allowAgain ends the drops that a new desired set ends: the entry has gone or has another owner, or config was loaded
// again. An early set of docker may be a saved one, and older than a drop. That drop stays, and binds only its owner.
func (s *source) allowAgain(changed, changedChecks idSet, early bool) {
	for key, owner := range s.dropped {
		now, exists := "", false
		id, isService := strings.CutPrefix(key, keyService)
		if isService {
			if w := s.services.get(id); w != nil {
				now, exists = w.owner(), true
			}
		} else {
			id = strings.TrimPrefix(key, keyCheck)
			if w := s.checks.get(id); w != nil {
				exists = true
				if svc := s.services.get(w.def.ServiceID); svc != nil {
					now = svc.owner()
				}
			}
		}
		if s.name != berth.SourceConfig && exists && now == owner {
			continue
		}
		if !early || s.name != berth.SourceDocker {
			s.undrop(key)
		}
		if isService {
			changed.add(id)
		} else {
			changedChecks.add(id)
		}
	}
}

// RemoveForgotten removes the services and checks of this node that were deregistered in the catalog through another
// agent, unless they have a new owner since. It returns when that is saved. After a restart docker may not have handed
// over its set yet; its entries are then dropped in advance.
func (a *Agent) RemoveForgotten(entries []berth.Forgotten) {
	h := a.host
	h.mu.Lock()
	for _, f := range entries {
		if !h.closed && h.removeForgotten(f) {
			h.log.Info("deregistered in the catalog, will not be registered again until its owner is started again",
				"service_id", f.ServiceID, "check", f.CheckID)
		}
	}
	h.mu.Unlock()
	if err := h.registrations.Commit(); err != nil {
		h.log.Error("deregistrations could not be saved, so a restart would bring the entries back", "err", err)
	}
}

func (h *host) removeForgotten(f berth.Forgotten) bool {
	svc, c := h.services.get(f.ServiceID), h.checks.get(f.CheckID) // f has one of the two IDs
	if c != nil {
		svc = h.services.get(c.def.ServiceID)
	}
	switch docker := h.source(berth.SourceDocker); {
	case svc == nil && c == nil && (f.Owner == "" || docker.replaced):
		return false
	case svc == nil && c == nil && f.ServiceID != "":
		docker.drop(keyService+f.ServiceID, f.Owner)
	case svc == nil && c == nil:
		docker.drop(keyCheck+f.CheckID, f.Owner)
	case ownerOf(svc) != f.Owner:
		return false
	case c != nil:
		h.dropCheck(f.CheckID)
	default:
		h.dropService(f.ServiceID)
	}
	return true
}
