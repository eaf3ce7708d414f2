package agent

import (
	"encoding/json"
	"maps"
	"strings"

	"berth"
	"berth/internal/datadir"
	"berth/internal/signal"
)

// keyGrant, with a service's ID, is the key of its savedGrant in the journal. Older versions keep it and ignore it.
const keyGrant = "hosts:"

// savedGrant keeps a service's names in DNS over a restart, after which the domains are unknown for a while.
type savedGrant struct {
	Version uint64
	Meta    map[string]string
}

// ServicesWithHosts returns the ID, Name and Hosts of the services that have Hosts. Meta is their last grant.
func (a *Agent) ServicesWithHosts() []berth.ServiceDefinition { return a.ServicesToReview(nil, true) }

// ServicesToReview returns all of ServicesWithHosts, or those that have one of these fully qualified names, or a name of
// a service that has changed since the last call. It ends the grants of services that have lost their Hosts.
func (a *Agent) ServicesToReview(names []string, all bool) (defs []berth.ServiceDefinition) {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	ids := idSet{}
	for id := range h.unreviewed {
		if svc := h.services.get(id); svc != nil && svc.row.ID == id && len(svc.want.def.Hosts) > 0 {
			names = append(names, svc.want.def.Hosts...)
		} else if !h.closed {
			h.endGrant(id)
		}
	}
	h.unreviewed = idSet{}
	if all {
		for _, sharing := range h.byHost.idMap {
			maps.Copy(ids, sharing)
		}
	}
	for _, name := range names {
		maps.Copy(ids, h.byHost.get(strings.TrimSuffix(name, ".")))
	}
	for id := range ids {
		def := h.services.get(id).want.def
		defs = append(defs, berth.ServiceDefinition{ID: id, Name: def.Name, Hosts: def.Hosts, Meta: h.grants[id]})
	}
	return defs
}

// GrantHosts adds metadata, such as berth.MetaNames, to ServicesWithHosts by their IDs. It replaces all earlier grants.
func (a *Agent) GrantHosts(grants map[string]map[string]string) {
	for id, meta := range grants {
		a.Grant(id, meta)
	}
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	for id := range h.grants {
		if grants[id] == nil && !h.closed {
			h.endGrant(id)
		}
	}
}

// Grant is GrantHosts for one service, and keeps the other grants.
func (a *Agent) Grant(id string, meta map[string]string) {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed || maps.Equal(h.grants[id], meta) {
		return
	}
	h.grants[id] = meta
	_ = h.registrations.Set(keyGrant+id, savedGrant{datadir.GrantedHosts.Version, meta}) // strings can be encoded
	if old := h.services.get(id); old != nil {
		row := *old.row // with the tags that others may have set
		row.Meta = h.grantedRow(old.want).Meta
		h.why = h.dirty.why[keyService+id] // of a registration that is not written yet
		h.putService(row.ID, old, &localService{src: old.src, want: old.want, row: &row})
		h.why = berth.Origin{}
	}
	signal.Wake(h.flush)
}

func (h *host) endGrant(id string) {
	delete(h.grants, id)
	h.registrations.Remove(keyGrant + id)
	signal.Wake(h.flush)
}

// grantedRow returns the row of a definition, with its grant.
func (h *host) grantedRow(w *wantedService) *berth.ServiceInstance {
	grant := h.grants[w.def.ID]
	if len(w.def.Hosts) == 0 || len(grant) == 0 {
		return w.row
	}
	row := *w.row
	row.Meta = maps.Clone(grant)
	maps.Copy(row.Meta, w.row.Meta)
	return &row
}

func (h *host) loadGrant(id string, value []byte) error {
	if err := datadir.GrantedHosts.In(h.cfg.DataDir).CheckVersion(value); err != nil {
		return err
	}
	var grant savedGrant
	err := json.Unmarshal(value, &grant)
	h.grants[id] = grant.Meta
	h.unreviewed.add(id)
	return err
}

// reviewHosts calls Config.ReviewHosts if that may change something, and reports whether it did. h.mu is not held.
func (h *host) reviewHosts() bool {
	h.mu.Lock()
	due := h.hostsChanged && h.cfg.ReviewHosts != nil
	h.hostsChanged = false
	h.mu.Unlock()
	if due {
		h.cfg.ReviewHosts()
	}
	return due
}
