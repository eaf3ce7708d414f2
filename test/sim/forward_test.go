package sim

import (
	"berth/store"
)

// checkForward fails if a running agent has an instance for DNS that it has seen its host replace. It makes no exception
// for faults, restores or recoveries, and counts critical instances too, since a hold may return them.
func (s *schedule) checkForward() {
	for _, h := range those(s.hosts, (*host).Running) {
		p, view := h.process.Load(), store.LiveOf(h.Store).View()
		if !view.Synced() || view == p.view {
			continue
		}
		if p.view = view; p.oldest == nil {
			p.oldest = map[string]int{}
		}
		oldest := map[string]int{}
		for _, e := range view.Service("beat") {
			if beat, ok := oldest[e.Node.Name]; !ok || e.Service.Port-1 < beat {
				oldest[e.Node.Name] = e.Service.Port - 1
			}
		}
		for node, beat := range oldest {
			if beat < p.oldest[node] {
				s.note("%s goes back in time", h)
				s.t.Fatalf("%s: %s has beat %d of %s again, after %d", s.now(), h, beat, node, p.oldest[node])
			}
			p.oldest[node] = beat
		}
	}
}
