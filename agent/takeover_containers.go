package agent

import (
	"cmp"
	"os"
	"regexp"
	"strings"

	"berth"
)

var (
	// registratorID is gliderlabs/registrator's default ID, <host>:<container>:<port>[:udp].
	registratorID = regexp.MustCompile(`^([^:]+)(:[^:]+:[0-9]+(?::udp)?)$`)
	// containerHostname is the host in such IDs when registrator's container was given none.
	containerHostname = regexp.MustCompile(`^[0-9a-f]{12}$`)

	hostname, _ = os.Hostname()
)

// retireInherited removes the instances that registrator had registered with Consul for this host's
// containers. Nobody would deregister them, and they would hide or double those of docker. Until
// docker reports, which it never does without an engine, they keep the names resolving.
func (h *host) retireInherited(docker *source) {
	local := map[string]bool{h.cfg.Node: true, hostname: true}
	hosts := map[string]string{} // by service ID
	for key, r := range h.receipts {
		id, isService := strings.CutPrefix(key, keyService)
		old := h.source(berth.SourceAPI).services.get(id)
		if !isService || !r.Inherited || old == nil {
			continue
		}
		parts := registratorID.FindStringSubmatch(id)
		if parts == nil { // the label SERVICE_ID, or not registrator's at all
			if next := h.labelledSuccessor(docker, old); next != nil {
				h.retire(id, next)
			}
			continue
		}
		hosts[id] = parts[1]
		if next := docker.services.get(h.cfg.Node + parts[2]); next != nil && h.sameEndpoint(old, next) {
			local[parts[1]] = true
		}
	}
	for id, host := range hosts {
		if local[host] || containerHostname.MatchString(host) || docker.services.get(id) != nil {
			renamed := h.cfg.Node + strings.TrimPrefix(id, host)
			h.retire(id, cmp.Or(docker.services.get(id), docker.services.get(renamed)))
		}
	}
}

// labelledSuccessor allows for the port that berth appends when several ports share a SERVICE_ID.
func (h *host) labelledSuccessor(docker *source, old *wantedService) *wantedService {
	if next := docker.services.get(old.def.ID); next != nil {
		return next
	}
	for _, next := range docker.services {
		if h.sameEndpoint(old, next) && strings.HasPrefix(next.def.ID, old.def.ID+":") {
			return next
		}
	}
	return nil
}

func (h *host) sameEndpoint(old, next *wantedService) bool {
	a, b := old.def, next.def
	return a.Port == b.Port && (a.Address == "" || a.Address == cmp.Or(b.Address, h.cfg.Address))
}

// retire removes an inherited service. Its maintenance mode passes to next, which may be nil.
func (h *host) retire(id string, next *wantedService) {
	h.log.Info("removing an instance that registrator had registered with Consul",
		"id", id, "replaced", next != nil)
	maintenance := h.source(sourceMaintenance)
	if w := maintenance.checks.get(berth.ServiceMaintenancePrefix + id); w != nil && next != nil {
		def := *w.def
		def.Container = next.container()
		_ = h.saveMaintenance((&wantedCheck{def: &def, end: w.end}).forService(next.def.ID)) // it was encoded before
		h.refreshCheck(berth.ServiceMaintenancePrefix + next.def.ID)
	}
	h.dropService(id)
	h.disinherit(id)
}
