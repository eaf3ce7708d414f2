package agent

import (
	"maps"
	"slices"
	"strings"

	"berth"
)

// idIndex has sets of service or check IDs by some key. No set is empty.
type idIndex map[string]idSet

func (x idIndex) add(key, id string) {
	if x[key] == nil {
		x[key] = idSet{}
	}
	x[key].add(id)
}

func (x idIndex) remove(key, id string) {
	if delete(x[key], id); len(x[key]) == 0 {
		delete(x, key)
	}
}

// catalogID is an ID as the catalog compares it.
func catalogID(id string) string { return strings.ToLower(id) }

// setService makes svc the effective service with this ID; nil removes it.
func (e *effective) setService(id string, svc *localService) {
	if old := e.services[id]; old != nil {
		e.servicesByName.remove(old.row.Name, id)
		e.hostsChanged = e.hostsChanged || len(old.want.def.Hosts) > 0
		delete(e.withHosts, id)
	}
	if svc == nil {
		delete(e.services, id)
		e.servicesByCatalogID.remove(catalogID(id), id)
		return
	}
	e.services[id] = svc
	if len(svc.want.def.Hosts) > 0 {
		e.hostsChanged = true
		e.withHosts.add(id)
	}
	e.servicesByName.add(svc.row.Name, id)
	e.servicesByCatalogID.add(catalogID(id), id)
}

// attach makes c the effective check with its ID.
func (e *effective) attach(c *localCheck) {
	e.checks[c.id] = c
	e.byService.add(c.def.ServiceID, c.id)
	e.checksByCatalogID.add(catalogID(c.id), c.id)
}

// detach removes a check from the indexes.
func (e *effective) detach(c *localCheck) {
	delete(e.checks, c.id)
	e.byService.remove(c.def.ServiceID, c.id)
	e.checksByCatalogID.remove(catalogID(c.id), c.id)
	e.aliases.remove(c.def.AliasService, c.id)
}

// ServicesWithID returns those of Services that have this ID, ignoring case as the catalog does.
func (a *Agent) ServicesWithID(id string) []*berth.ServiceInstance {
	return a.host.findServices(a.host.servicesByCatalogID, catalogID(id))
}

// ServicesNamed returns those of Services that have exactly this name.
func (a *Agent) ServicesNamed(name string) []*berth.ServiceInstance {
	return a.host.findServices(a.host.servicesByName, name)
}

// ChecksWithID returns those of Checks that have this ID, ignoring case as the catalog does.
func (a *Agent) ChecksWithID(id string) []*berth.Check {
	return a.host.findChecks(a.host.checksByCatalogID, catalogID(id))
}

// ChecksOf returns those of Checks that belong to the service with this ID, or to the node for "".
func (a *Agent) ChecksOf(serviceID string) []*berth.Check {
	return a.host.findChecks(a.host.byService, serviceID)
}

// findServices takes the mutex.
func (h *host) findServices(in idIndex, key string) (rows []*berth.ServiceInstance) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(in[key])) {
		if svc := h.services[id]; !svc.hidden {
			rows = append(rows, svc.row)
		}
	}
	return rows
}

// findChecks takes the mutex.
func (h *host) findChecks(in idIndex, key string) (rows []*berth.Check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(in[key])) {
		if c := h.checks[id]; h.isPublished(c) {
			rows = append(rows, c.row)
		}
	}
	return rows
}
