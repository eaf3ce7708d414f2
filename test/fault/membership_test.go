//go:build fault

package fault

import (
	"maps"
	"slices"
	"time"

	"berth/internal/testutil"
)

// The schedule keeps between minServers and maxServers servers. The other hosts are spares.
const (
	minServers = 3
	maxServers = 5
)

// settle waits until all servers are healthy voters, as an operator does between two steps.
func (s *schedule) settle() {
	s.t.Helper()
	s.waitVoters(len(s.servers), patience(90*time.Second))
}

// active lists the hosts that are part of the cluster.
func (s *schedule) active() []*host { return slices.Concat(s.servers, s.clients) }

func (s *schedule) oldServers() []*host {
	return slices.DeleteFunc(slices.Clone(s.servers), func(h *host) bool { return h.binary == "" })
}

func (s *schedule) grow() {
	if len(s.servers) == maxServers {
		s.shrink()
	}
	s.settle()
	s.addServer()
}

// addServer makes a spare a server. Some have run alone before, as after installing the package.
func (s *schedule) addServer() {
	h := s.spares[0]
	s.spares = s.spares[1:]
	if fromPackage := s.rnd.IntN(2) == 0; fromPackage && len(s.oldServers()) == 0 {
		s.runAlone(h)
	}
	h.Start()
	s.servers = append(s.servers, h)
	s.settle()
	h.spare.Store(false)
}

func (s *schedule) runAlone(h *host) {
	s.t.Logf("%s runs alone first", h.name)
	s.Isolate(h) // the cluster may remember this address, and reconnect
	defer s.Heal()
	joined := maps.Clone(h.config)
	h.set(map[string]any{"bootstrap_expect": 1, "retry_join": []string{}})
	h.Start()
	s.eventually(patience(20*time.Second), func() error { return h.resolves("consul.service.consul", 1) })
	h.Stop()
	h.config = joined
}

func (s *schedule) shrink() {
	if len(s.servers) == minServers {
		s.grow()
	}
	s.settle()
	h := s.pick(s.servers)
	s.leaveCluster(h)
	s.retire(h)
	s.settle()
}

// replace loses a server for good.
func (s *schedule) replace() {
	s.settle()
	lost := s.pick(s.servers)
	// Autopilot removes a dead voter only if that lowers the quorum, so not one of five.
	byOperator := len(s.servers)%2 == 0
	s.retire(lost)
	if byOperator {
		s.eventually(patience(60*time.Second), func() error {
			if err := s.servers[0].put("/v1/agent/force-leave/"+lost.name, ""); err != nil {
				return err
			}
			return s.voters(len(s.servers))
		})
	}
	s.addServer()
}

// retire makes a server an empty spare.
func (s *schedule) retire(h *host) {
	h.spare.Store(true)
	h.Kill()
	testutil.NoError(s.t, h.WipeData())
	h.binary = ""
	s.servers = slices.DeleteFunc(s.servers, func(other *host) bool { return other == h })
	s.spares = append(s.spares, h)
}

// upgrade restarts a server of the last release, if there is one, with the version under test.
func (s *schedule) upgrade() {
	old := s.oldServers()
	if len(old) == 0 {
		return
	}
	s.settle()
	h := s.pick(old)
	h.binary = ""
	h.Restart()
	s.settle()
}

func (s *schedule) leaveCluster(h *host) {
	if out, err := h.berth("leave"); err != nil {
		s.t.Logf("leave of %s: %v: %s", h.name, err, out)
	}
	if err := h.awaitExit(patience(25 * time.Second)); err != nil {
		s.t.Errorf("leave: %v", err)
	}
	h.Kill()
}
