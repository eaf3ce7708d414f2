package state

import (
	"sync"

	"berth"
	"berth/internal/failover"
)

// failovers caches the result of View.Failovers. All snapshots share it until a failover changes.
type failovers struct {
	once      sync.Once
	byService map[string][]string
}

// touchFailover is called with the old and the new row of each query that has changed.
func (t *Tx) touchFailover(q *berth.PreparedQuery) {
	if failover.Is(q) {
		t.g.Failovers, t.gDirty = new(failovers), true
		t.change(berth.Change{Service: q.Service.Service})
	}
}

// Failovers returns the datacenters that `berth failover` has set, by service name in lower case, or nil if there are
// none. The caller must not change the result.
func (v View) Failovers() map[string][]string {
	f := v.r.globals(nil).Failovers
	if f == nil {
		return nil
	}
	f.once.Do(func() {
		all := map[string][]string{}
		for q := range each[preparedQuery](v.r.db, nil, queriesByName, key(failover.Prefix)) {
			if failover.Is(&q.PreparedQuery) {
				all[q.Service.Service] = q.Service.Failover.Datacenters
			}
		}
		if len(all) > 0 {
			f.byService = all
		}
	})
	return f.byService
}
