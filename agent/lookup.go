package agent

import (
	"cmp"
	"slices"

	"berth"
	"berth/internal/text/servicename"
)

// catalogID is an ID as the catalog compares it. All that leaves the agent has the spelling of a definition instead.
type catalogID string

// idMap has one value for all spellings of an ID.
type idMap[T any] map[catalogID]T

func (m idMap[T]) get(id string) T    { return m[catalogID(servicename.Fold(id))] }
func (m idMap[T]) set(id string, v T) { m[catalogID(servicename.Fold(id))] = v }
func (m idMap[T]) remove(id string)   { delete(m, catalogID(servicename.Fold(id))) }

// idIndex has sets of service or check IDs by a service's ID or name. No set is empty.
type idIndex struct{ idMap[idSet] }

func newIndex() idIndex { return idIndex{idMap[idSet]{}} }

func (x idIndex) add(key, id string) {
	if x.get(key) == nil {
		x.set(key, idSet{})
	}
	x.get(key).add(id)
}

func (x idIndex) remove(key, id string) {
	if delete(x.get(key), id); len(x.get(key)) == 0 {
		x.idMap.remove(key)
	}
}

// setService makes svc the effective service with this ID; nil removes it.
func (e *effective) setService(id string, svc *localService) {
	if old := e.services.get(id); old != nil {
		e.servicesByName.remove(old.row.Name, old.row.ID)
		e.indexHosts(old.row.ID, old, e.byHost.remove)
	}
	if svc == nil {
		e.services.remove(id)
		return
	}
	e.services.set(id, svc)
	e.indexHosts(id, svc, e.byHost.add)
	e.servicesByName.add(svc.row.Name, id)
}

func (e *effective) indexHosts(id string, svc *localService, change func(host, id string)) {
	for _, host := range svc.want.def.Hosts {
		change(host, id)
		e.hostsChanged = true
		e.unreviewed.add(id)
	}
}

// attach makes c the effective check with its ID.
func (e *effective) attach(c *localCheck) {
	e.checks.set(c.id, c)
	e.byService.add(c.def.ServiceID, c.id)
}

// detach removes a check from the indexes.
func (e *effective) detach(c *localCheck) {
	e.checks.remove(c.id)
	e.byService.remove(c.def.ServiceID, c.id)
	e.aliases.remove(c.def.AliasService, c.id)
}

// ServicesWithID returns those of Services that have this ID, ignoring case as the catalog does. There is at most one.
func (a *Agent) ServicesWithID(id string) []*berth.ServiceInstance {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	return a.host.listedServices(idSet{id: {}})
}

// ServicesNamed returns those of Services that have exactly this name.
func (a *Agent) ServicesNamed(name string) []*berth.ServiceInstance {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	rows := a.host.listedServices(a.host.servicesByName.get(name))
	return slices.DeleteFunc(rows, func(s *berth.ServiceInstance) bool { return s.Name != name })
}

// ChecksWithID returns those of Checks that have this ID, ignoring case as the catalog does. There is at most one.
func (a *Agent) ChecksWithID(id string) []*berth.Check {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	return a.host.listedChecks(idSet{id: {}})
}

// ChecksOf returns those of Checks that belong to the service with this ID, or to the node for "".
func (a *Agent) ChecksOf(serviceID string) []*berth.Check {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	return a.host.listedChecks(a.host.byService.get(serviceID))
}

// listedServices returns the rows of the services with these IDs that the catalog may have, sorted by ID.
func (h *host) listedServices[ID ~string, T any](ids map[ID]T) []*berth.ServiceInstance {
	rows := make([]*berth.ServiceInstance, 0, len(ids))
	for id := range ids {
		if svc := h.services.get(string(id)); svc != nil && !svc.hidden {
			rows = append(rows, svc.row)
		}
	}
	slices.SortFunc(rows, func(x, y *berth.ServiceInstance) int { return cmp.Compare(x.ID, y.ID) })
	return rows
}

// listedChecks does the same for checks.
func (h *host) listedChecks[ID ~string, T any](ids map[ID]T) []*berth.Check {
	rows := make([]*berth.Check, 0, len(ids))
	for id := range ids {
		if c := h.checks.get(string(id)); c != nil && h.isPublished(c) {
			rows = append(rows, c.row)
		}
	}
	slices.SortFunc(rows, func(x, y *berth.Check) int { return cmp.Compare(x.CheckID, y.CheckID) })
	return rows
}
