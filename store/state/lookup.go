package state

import (
	"github.com/hashicorp/go-memdb"

	"berth"
	"berth/internal/text/servicename"
)

// LookupService is Service for a name that a client gave. If no service has that name, it returns
// the instances whose containers asked for it and were registered under a DNS label instead.
func (r *Reader) LookupService(ws memdb.WatchSet, name string) (uint64, []*berth.HealthEntry) {
	idx, entries := r.Service(ws, name)
	if len(entries) > 0 {
		return idx, entries
	}
	if label := servicename.Label(name); label != fold(name) {
		labelIdx, all := r.Service(ws, label)
		return max(idx, labelIdx), matching(all, name)
	}
	// Only internationalized names have an alias.
	for row := range each[serviceRow](r.db, ws, tableServiceIndex, key(servicename.IDNPrefix)) {
		if found := matching(row.health(r), name); len(found) > 0 {
			idx, entries = max(idx, row.Index), append(entries, found...)
		}
	}
	return idx, servicename.Unambiguous(entries)
}

func matching(all []*berth.HealthEntry, name string) (found []*berth.HealthEntry) {
	for _, e := range all {
		if servicename.Matches(e.Service, name) {
			found = append(found, e)
		}
	}
	if len(found) == len(all) {
		return all // the API caches responses by the identity of this slice
	}
	return found
}
