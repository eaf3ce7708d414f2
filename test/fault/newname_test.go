//go:build fault

package fault

import (
	"fmt"
	"time"
)

// restartRenamed ends a host in one of three ways, and starts it under a new node name.
func (s *schedule) restartRenamed(h *host) {
	s.awaitAPI(h)
	ends := []struct {
		name string
		run  func(*host)
	}{{"leave", s.leaveCluster}, {"SIGTERM", (*host).Stop}, {"SIGKILL", (*host).Kill}}
	end, name := ends[s.rnd.IntN(len(ends))], fmt.Sprintf("%s-renamed%d", h.name, s.step)
	s.note("%s becomes %s after %s", h.nodeName(), name, end.name)
	end.run(h)
	h.set(map[string]any{"node_name": name})
	h.Start()
}

// renameServer relies on settle, which wants one voter under each server's present name.
func (s *schedule) renameServer() {
	s.settle()
	s.restartRenamed(s.pick(s.servers))
	s.settle()
}

func (s *schedule) renameClient() {
	s.settle()
	h := s.clients[1] // the first is never restarted, and the last may run a release
	s.restartRenamed(h)
	s.await(5*time.Second, 100*time.Millisecond, func() error {
		return s.clients[0].resolves(h.nodeName()+".node.consul", 1)
	})
}
