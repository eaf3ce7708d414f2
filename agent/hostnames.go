package agent

import (
	"encoding/json"
	"maps"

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
func (a *Agent) ServicesWithHosts() []berth.ServiceDefinition {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	var defs []berth.ServiceDefinition
	for id := range h.withHosts {
		def := h.services.get(id).want.def
		defs = append(defs, berth.ServiceDefinition{ID: id, Name: def.Name, Hosts: def.Hosts, Meta: h.grants[id]})
	}
	return defs
}

// GrantHosts adds metadata, such as berth.MetaNames, to ServicesWithHosts by their IDs. It replaces all earlier grants.
func (a *Agent) GrantHosts(grants map[string]map[string]string) {
	h := a.host
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed || maps.EqualFunc(h.grants, grants, maps.Equal) {
		return
	}
	for id := range h.grants {
		if grants[id] == nil {
			h.registrations.Remove(keyGrant + id)
		}
	}
	before := h.grants
	h.grants = grants
	for id, meta := range grants {
		if maps.Equal(before[id], meta) {
			continue
		}
		_ = h.registrations.Set(keyGrant+id, savedGrant{datadir.GrantedHosts.Version, meta}) // strings can be encoded
		if old := h.services.get(id); old != nil {
			row := *old.row // with the tags that others may have set
			row.Meta = h.grantedRow(old.want).Meta
			h.why = h.dirty.why[keyService+id] // of a registration that is not written yet
			h.putService(row.ID, old, &localService{src: old.src, want: old.want, row: &row})
			h.why = berth.Origin{}
		}
	}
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
