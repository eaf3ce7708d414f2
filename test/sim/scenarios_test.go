package sim

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
	"time"

	"berth"

	"berth/internal/join/recovery"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// scenario runs one interleaving that random plans meet too rarely, on three servers and a client. It has the load and
// the checks of a schedule.
func scenario(t *testing.T, run func(s scene, servers []*host, client *host)) {
	grow := func(s scene) {
		s.join(s.dc, false)
		voters(3)(s)
	}
	op := operation{t.Name(), grow, func(s scene) { run(s, s.dc.servers(), s.dc.members[1]) }}
	simulate(t, plan{steps: []step{{operation: op, pause: time.Second}}})
}

func (s scene) isolate(hosts ...*host) {
	for _, h := range hosts {
		s.dc.Isolate(h.index)
	}
}

func TestRemoval_ReachesHostsThatWereCutOff(t *testing.T) {
	scenario(t, func(s scene, servers []*host, client *host) {
		s.join(s.dc, false)
		s.sleep(5 * time.Second)
		s.isolate(client, servers[2])
		s.sleep(15 * time.Second)
		s.remove(s.dc.members[4])
		s.sleep(time.Minute)
		s.dc.Heal()
	})
}

func TestStop_DuringALeave(t *testing.T) {
	scenario(t, func(s scene, _ []*host, client *host) {
		left, leaving := make(chan error, 1), client.Store
		go func() { left <- leaving.Leave(s.t.Context()) }()
		s.sleep(10 * time.Millisecond)
		s.outage(stop, client)
		testutil.NoError(s.t, <-left)
	})
}

func TestStop_DuringARestore(t *testing.T) {
	scenario(t, func(s scene, servers []*host, _ *host) {
		s.endHistory()
		leader := s.dc.leader()
		s.impair(leader, servers, memnet.Link{Delay: 20 * time.Millisecond}, memnet.Link{})
		server := leader.Store
		go func() { _ = server.SnapshotRestore(s.t.Context(), bytes.NewReader(s.dc.backup.archive)) }() // the audit tells
		s.sleep(10 * time.Millisecond)
		s.outage(stop, leader)
		testutil.Equal(s.t, leader.process.Load().fatal.Load(), false)
		s.dc.load.ledger.rewind(s.dc.backup)
		s.startLoad(s.dc)
	})
}

// The first server has no join addresses, and the others have found each other.
func TestGossip_FirstServerStartsWhileItIsCutOff(t *testing.T) {
	scenario(t, func(s scene, servers []*host, _ *host) {
		s.outage(stop, s.dc.members...)
		s.isolate(servers[0])
		s.sleep(2 * time.Minute)
		s.dc.Heal()
	})
}

func TestRecover_RefusesWhileTheServerReadsItsLog(t *testing.T) {
	prepare := func(s scene) {
		s.join(s.dc, false)
		s.await("converge", s.converged)
	}
	run := func(s scene) {
		server, client, p := s.dc.leader(), s.clients()[0], new(process)
		var refusal error
		look := sync.OnceFunc(func() { // holds up the replay
			survey := func() (recovery.Survey, error) { return store.NewRecovery(client.Store).Survey(s.t.Context()) }
			_, refusal = recovery.Watch(s.t.Context(), survey, recovery.Decide)
		})
		s.dc.Kill(server.index)
		s.dc.starting = func() {
			server.wire(p)
			server.OnChange(func([]berth.Change) { look() })
		}
		s.dc.Start(server.index)
		server.process.Store(p)
		<-server.Loaded()
		testutil.Equal(s.t, fmt.Sprint(refusal), server.Name+" still has the data of dc1: run `berth recover` there, without a file")
	}
	simulate(t, plan{steps: []step{{operation: operation{t.Name(), prepare, run}, pause: time.Second}}})
}

// The removed server stays on, and its former peers' addresses come to belong to a new cluster.
func TestRemovedServer_DoesNotCallALaterCluster(t *testing.T) {
	testutil.Long(t)
	remove := operation{"a dead server is removed", voters(3), func(s scene) {
		h := s.dc.servers()[2]
		defer h.down(powerOff)()
		s.remove(h)
	}}
	found := operation{"clients found a cluster", beforeMistake, func(s scene) { s.fork(scene.foundBesideServers, false) }}
	simulate(t, plan{steps: []step{{operation: remove, pause: time.Second}, {operation: found, pause: time.Second}}})
}
