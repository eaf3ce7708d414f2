package agent

import (
	"slices"
	"strings"

	"berth"
)

// A default service ID is <node>:<container's name>:<port>, so a rename gives an instance another ID, and frees the old
// one for another container. What the agent keeps by ID has to follow the container.

// maxParked bounds the drains that wait for their container to start again. The agent cannot tell a stopped container
// from a removed one.
const maxParked = 1024

func (w *wantedService) container() string { return w.row.Meta[berth.MetaContainer] }

// stableID is the ID that a container's instance has under any name: the container's ID replaces its name. A stable ID
// maps to itself.
func (h *host) stableID(id, container string) string {
	if named, ok := strings.CutPrefix(id, h.cfg.Node+":"); ok {
		if _, port, ok := strings.Cut(named, ":"); ok {
			id = port
		}
	}
	return h.cfg.Node + ":" + container + ":" + id
}

// idChanges finds the instances that have another ID in docker's next set.
type idChanges struct {
	host    *host
	next    idMap[*wantedService]
	arrived map[string]string // stable ID -> ID, of the instances that the last set did not have under that ID
}

// newID is the ID that replaces id for this container's instance; "": it keeps id, or is not in the next set.
func (c *idChanges) newID(id, container string) string {
	if w := c.next.get(id); w != nil && w.def.ID == id && w.container() == container {
		return ""
	}
	return c.arrived[c.host.stableID(id, container)]
}

// followContainers moves what is kept by service ID to the IDs in next, before that replaces docker's set. It returns
// the new IDs of the running instances that were renamed, and whether each was hidden.
func (h *host) followContainers(docker *source, next idMap[*wantedService]) (renamed map[string]bool) {
	c := idChanges{host: h, next: next, arrived: map[string]string{}}
	for id, w := range next {
		old := docker.services[id]
		if w.container() != "" && (old == nil || old.def.ID != w.def.ID || old.container() != w.container()) {
			c.arrived[h.stableID(w.def.ID, w.container())] = w.def.ID
		}
	}
	if len(c.arrived) == 0 {
		return nil
	}
	h.moveDrains(&c)
	renamed = map[string]bool{}
	var moves []func() // made after all are known, since containers may swap their names
	for _, old := range docker.services {
		from := old.def.ID
		to := c.newID(from, old.container())
		if to == "" || next.get(to).owner() != old.owner() { // the rest belongs to one run of the container
			continue
		}
		moves = append(moves, docker.dropMoves(from, to, old.owner())...)
		if svc := h.services.get(from); svc != nil && svc.src == docker {
			renamed[to] = svc.hidden
			moves = append(moves, h.checkMoves(from, to)...)
		}
	}
	for _, move := range moves {
		move()
	}
	return renamed
}

// moveDrains keeps each container's maintenance with that container, also if it was renamed while it was stopped. When
// another container takes its ID, the maintenance waits under the stable ID.
func (h *host) moveDrains(c *idChanges) {
	s := h.source(sourceMaintenance)
	moved := map[string]*wantedCheck{}
	for _, w := range s.checks {
		from, container := w.def.ServiceID, w.def.Container
		if container == "" {
			continue
		}
		to := c.newID(from, container)
		if taker := c.next.get(from); to == "" && taker != nil && taker.container() != container {
			to = h.stableID(from, container)
			h.park(to)
		}
		if to != "" {
			moved[to] = w
			s.deleteCheck(w.def.ID)
		}
	}
	for to, w := range moved {
		_ = h.saveMaintenance(w.forService(to)) // it was encoded before
	}
}

// park notes that the drain with this service ID waits for its container.
func (h *host) park(serviceID string) {
	h.parked = append(slices.DeleteFunc(h.parked, func(id string) bool { return id == serviceID }), serviceID)
}

// trimParked ends the drains that have waited longest, when there are too many.
func (h *host) trimParked() {
	s := h.source(sourceMaintenance)
	h.parked = slices.DeleteFunc(h.parked, func(id string) bool {
		return h.services.get(id) != nil || s.checks.get(berth.ServiceMaintenancePrefix+id) == nil
	})
	for ; len(h.parked) > maxParked; h.parked = h.parked[1:] {
		s.deleteCheck(berth.ServiceMaintenancePrefix + h.parked[0])
	}
}

// renamedCheck is the ID of a container's check, <kind>:<service ID>[:<number>], after its service ID has changed.
func renamedCheck(id, from, to string) string { return strings.Replace(id, from, to, 1) }

// dropMoves repeats the deregistrations of a service and its checks for its new ID. allowAgain ends the old ones.
func (s *source) dropMoves(from, to, owner string) (moves []func()) {
	keys := map[string]string{keyService + from: keyService + to}
	for cid := range s.byService.get(from) {
		keys[keyCheck+cid] = keyCheck + renamedCheck(cid, from, to)
	}
	for old, key := range keys {
		if s.isDropped(old, owner) {
			moves = append(moves, func() { s.drop(key, owner) })
		}
	}
	return moves
}

// checkMoves passes the statuses of a service's checks on to its new ID, and the checks that the API has added to it.
func (h *host) checkMoves(from, to string) (moves []func()) {
	for id := range h.byService.get(from) {
		c := h.checks.get(id)
		switch {
		case c.src.name == berth.SourceAPI:
			def := *c.def
			def.ServiceID = to
			moves = append(moves, func() {
				_ = h.registrations.Set(keyCheck+def.ID, &def) // it was encoded before
				c.src.setCheck(def.ID, &wantedCheck{def: &def})
			})
		case c.src.name == berth.SourceDocker && !c.def.Passive:
			id = renamedCheck(id, from, to)
		default:
			continue
		}
		h.restored[id] = c.savedStatus()
		h.saveStatus(id)
	}
	return moves
}

// refreshRenamed registers renamed instances under their new IDs, before the removal of the old IDs ends their checks.
func (h *host) refreshRenamed(renamed map[string]bool) {
	for id, hidden := range renamed {
		h.refreshService(id)
		if svc := h.services.get(id); hidden && svc != nil && svc.src.name == berth.SourceDocker {
			h.hide(id, svc)
			h.unhide(id) // unless a check still keeps it out
		}
	}
}
