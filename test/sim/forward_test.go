package sim

import (
	"testing"
	"time"

	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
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

// The client misses the news of the host's death, so its gossip refuses the new address, and with it the tag behind.
func TestForward_AHostMovesWhileAClientHasItAsAlive(t *testing.T) {
	scenario(t, func(s scene, servers []*host, client *host) {
		s.join(s.dc, false)
		h := s.clients()[1]
		s.await("converge", s.converged)
		reconnect := s.dc.separate([]*host{client}, servers)
		s.sleep(4 * time.Second)
		s.sleep(time.Until(s.agreement.next) - tick)
		mend := s.dc.separate([]*host{h}, servers) // only the client gets the next beat
		s.sleep(time.Second)
		up := h.down(powerOff)
		mend()
		s.sleep(11 * time.Second)
		reconnect()
		s.sleep(11 * time.Second)
		s.dc.MoveTo(h.index, testcluster.Of(s.t).NewAddress())
		for _, server := range servers { // the leader writes the address before the host can write its instances
			s.after(5*time.Second, s.dc.Impair(h.Node, server.Node, memnet.Link{Refuse: true}))
		}
		up()
		s.await("tell the client the new address", func() error { return holds(s.reaches(client, h), "it has the former one") })
	})
}
