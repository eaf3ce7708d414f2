//go:build fault

package fault

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"berth/internal/testkit/testutil"
)

// slowRefill limits what a host receives, so that a log of this many entries takes some seconds to
// arrive. At full speed a refill is over before a test can do anything.
func (c *Cluster) slowRefill(h *host, entries uint64) (undo func()) {
	c.t.Helper()
	port := fmt.Sprint("p", slices.Index(c.hosts, h)+1)
	rate := fmt.Sprint(800+entries/2, "kbit")
	command(c.t, "tc", "-n", c.sw.name, "qdisc", "replace", "dev", port, "root",
		"tbf", "rate", rate, "burst", "16kb", "latency", "200ms")
	return func() { command(c.t, "tc", "-n", c.sw.name, "qdisc", "del", "dev", port, "root") }
}

// refilledTo is an error until the server's log reaches an index.
func (h *host) refilledTo(index uint64) error {
	stats, err := h.raftStats()
	if err == nil && stats.Last < index {
		err = fmt.Errorf("the log of %s ends at %d, before %d", h.name, stats.Last, index)
	}
	return err
}

// setAside lists the directories in which a server keeps corrupt files.
func (h *host) setAside() []string {
	dirs, _ := filepath.Glob(filepath.Join(h.dataDir(), "raft", "damaged-*"))
	return dirs
}

// removeSetAside does what an operator does after a repair.
func (h *host) removeSetAside() {
	h.t.Helper()
	for _, dir := range h.setAside() {
		testutil.NoError(h.t, os.RemoveAll(dir))
	}
}

// loseData kills a server, destroys data of it, and interrupts the refill with a second fault. It
// begins and ends with all servers complete, so that only one lacks data at any time.
func (s *schedule) loseData(destroy func(h *host)) {
	s.settle()
	h := s.pick(s.servers)
	// The first host has its own configuration and its own past, so it gets more than its share.
	if s.rnd.IntN(3) == 0 && s.first != nil {
		h = s.first
	}
	share, second := s.rnd.Float64(), secondFaults[s.rnd.IntN(len(secondFaults))]
	inSnapshot := s.rnd.IntN(2) == 0
	entries := s.leaderStats().Commit
	h.Kill()
	destroy(h)
	undo := s.slowRefill(h, entries)
	h.Start()

	// Early points are likelier, since the changes of membership are there. The first few entries
	// could be those of a cluster that a wiped first host has founded.
	point := 30 + uint64(share*share*float64(entries-30))
	s.await(20*time.Second, 20*time.Millisecond, func() error {
		partial, _ := filepath.Glob(filepath.Join(h.dataDir(), "raft", "snapshots", "*.tmp"))
		if inSnapshot && len(partial) > 0 {
			return nil
		}
		return h.refilledTo(point)
	})
	s.note("at entry %d of %d of the refill of %s: %s", point, entries, h.name, second.name)
	second.run(s, h)
	undo()
	s.settle()
	h.spare.Store(false)
	h.removeSetAside()
}

// secondFaults destroy no data. h is the server that is being refilled.
var secondFaults = []struct {
	name string
	run  func(s *schedule, h *host)
}{
	{"it is cut off", func(s *schedule, h *host) { s.Isolate(h); s.healAfter(2000, 6000) }},
	{"it is cut off from the servers", func(s *schedule, h *host) { s.CutFromServers(h); s.healAfter(2000, 6000) }},
	{"it is killed", func(s *schedule, h *host) { s.restartAfter((*host).Kill, h) }},
	{"it is paused", func(s *schedule, h *host) { h.Pause(s.between(300, 4000)) }},
	{"the leader is killed", func(s *schedule, h *host) { s.restartAfter((*host).Kill, s.leadBeside(h)) }},
	{"the leader is paused", func(s *schedule, h *host) { s.leadBeside(h).Pause(s.between(1000, 4000)) }},
	{"the leader is cut off", func(s *schedule, h *host) { s.Isolate(s.leadBeside(h)); s.healAfter(2000, 6000) }},
	{"all servers are killed", func(s *schedule, _ *host) { s.restartAfter((*host).Kill, s.servers...) }},
}

// leadBeside is the server other than h that calls itself leader, or else any other server.
func (s *schedule) leadBeside(h *host) *host {
	others := s.serversBut(h)
	for _, other := range others {
		if stats, _ := other.raftStats(); stats.State == "Leader" {
			return other
		}
	}
	return others[0]
}

func (s *schedule) corrupt() {
	places := rand.New(rand.NewPCG(s.rnd.Uint64(), 0)) // its draws depend on the files
	s.loseData(func(h *host) {
		s.note("bits flipped on %s: %v", h.name, h.flipBits(s.t, places, 2, "raft/wal/0*.wal"))
	})
}

func (s *schedule) wipe() {
	keepID := s.rnd.IntN(2) == 0
	s.loseData(func(h *host) {
		s.note("%s is wiped; first host: %v, node ID kept: %v", h.name, h == s.first, keepID)
		id, err := os.ReadFile(filepath.Join(h.dataDir(), "node-id"))
		testutil.NoError(s.t, err)
		testutil.NoError(s.t, h.WipeData())
		delete(h.config, "node_id")
		if keepID {
			h.set(map[string]any{"node_id": strings.TrimSpace(string(id))})
		}
		if h == s.first {
			// Until it meets the others it cannot tell itself from a new cluster, which may take writes.
			h.spare.Store(true)
		} else {
			initJoin(h, s.servers) // the servers that it once joined may all be gone
		}
	})
}
