//go:build fault

package fault

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

// The schedule keeps between minServers and maxServers servers. The other hosts are spares.
const (
	minServers = 3
	maxServers = 5
)

// settle waits until all servers are healthy voters, as an operator does between two steps.
// Autopilot's opinion may be older than the last fault, so each must also apply a new write, and
// have all earlier ones.
func (s *schedule) settle() {
	s.t.Helper()
	s.rejoin()
	var mark *ledgerMark
	audited := map[*host]bool{}
	s.await(30*time.Second, 200*time.Millisecond, func() error {
		lead, err := s.leader("dc1")
		if err != nil {
			return err
		}
		if mark == nil {
			if mark, err = s.ledger.mark(lead); err != nil {
				return err
			}
		}
		voters, err := lead.raft()
		if err != nil {
			return err
		}
		for _, h := range s.servers {
			if !audited[h] {
				if err := s.ledger.auditCopy(h, mark); err != nil {
					return err
				}
				audited[h] = true
			}
			if !slices.ContainsFunc(voters, h.is) {
				return fmt.Errorf("raft lacks %s under its present name and ID: %+v", h.nodeName(), voters)
			}
		}
		return s.voters(len(s.servers))
	})
}

// is reports whether an entry of raft's configuration has this host's present name and node ID.
func (h *host) is(server raftServer) bool {
	var self struct{ Config struct{ NodeID string } }
	return server.Node == h.nodeName() && h.getJSON("/v1/agent/self", &self) == nil && server.ID == self.Config.NodeID
}

func (s *schedule) leaderStats() (stats raftStats) {
	s.t.Helper()
	s.await(30*time.Second, 100*time.Millisecond, func() error {
		lead, err := s.leader("dc1")
		if err == nil {
			stats, err = lead.raftStats()
		}
		return err
	})
	return stats
}

func (s *schedule) serversBut(h *host) []*host {
	return slices.DeleteFunc(slices.Clone(s.servers), func(other *host) bool { return other == h })
}

// upgraded lists the active hosts that run the version under test.
func (s *schedule) upgraded() []*host {
	return slices.DeleteFunc(s.active(), func(h *host) bool { return h.binary != "" })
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
	h := s.takeSpare()
	if fromPackage := s.rnd.IntN(2) == 0; fromPackage {
		s.runAlone(h)
	}
	s.join(h)
}

func (s *schedule) takeSpare() *host {
	h := s.spares[0]
	s.spares = s.spares[1:]
	return h
}

func (s *schedule) join(h *host) {
	s.note("%s joins", h.name)
	initJoin(h, s.servers)
	h.Start()
	s.servers = append(s.servers, h)
	s.settle()
	h.spare.Store(false)
}

func (s *schedule) runAlone(h *host) {
	s.note("%s runs alone first", h.name)
	s.Isolate(h) // the cluster may remember this address, and reconnect
	defer s.Heal()
	h.set(map[string]any{"bootstrap_expect": 1, "retry_join": []string{}})
	h.Start()
	s.eventually(patience(20*time.Second), func() error { return h.resolves("consul.service.consul", 1) })
	h.Stop()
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
			if err := s.servers[0].put("/v1/agent/force-leave/"+lost.nodeName(), ""); err != nil {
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
	s.note("%s is retired", h.name)
	h.binary = ""
	delete(h.config, "node_id")
	if h == s.first {
		s.first, s.absent, h.file = nil, nil, ""
	}
	s.servers = s.serversBut(h)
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
	s.note("%s is upgraded", h.name)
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
	// Whether the first host stays out depends on its version, and on how it was set up.
	if _, err := os.Stat(filepath.Join(h.dataDir(), datadir.Left.Name)); err == nil && h == s.first {
		s.absent = h
	}
}

// rejoin runs `berth join` on a host of `berth init` that has left and was started again.
func (s *schedule) rejoin() {
	s.t.Helper()
	h := s.absent
	if h == nil {
		return
	}
	s.absent = nil
	s.awaitAPI(h)
	s.note("%s is told to join", h.name)
	if out, err := h.berth("join", s.serversBut(h)[0].addr()); err != nil {
		s.t.Fatalf("join on %s: %v: %s", h.name, err, out)
	}
}
