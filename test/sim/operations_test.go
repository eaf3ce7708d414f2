package sim

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// operation is what an operator does, or an accident that a cluster survives only one at a time.
type operation struct {
	name    string
	prepare func(scene) // before the step's faults; may be nil
	run     func(scene)
}

var (
	addServer     = operation{"a server joins", nil, func(s scene) { s.join(s.dc, true) }}
	addClient     = operation{"a client joins", nil, func(s scene) { s.join(s.dc, false) }}
	addDatacenter = operation{"a second datacenter", nil, scene.federate}
)

var operations = []operation{
	addServer,
	addClient,
	{"a living host is removed", voters(2), func(s scene) { s.remove(s.victim()) }},
	{"a dead host is removed", voters(3), scene.removeDead},
	{"the keys are rotated", nil, scene.rotateKeys},
	{"a snapshot is saved", nil, func(s scene) { s.saveSnapshot(s.dc) }},
	{"a snapshot is restored", scene.endHistory, scene.restore},
	{"a server's log is corrupted", voters(3), func(s scene) { s.loseData(s.corruptLog) }},
	{"a server's log is deleted", voters(3), func(s scene) { s.loseData(s.deleteLog) }},
	{"a server is wiped", voters(3), func(s scene) { s.loseData(s.wipe) }},
	{"servers swap addresses", voters(3), scene.swapAddresses},
	{"a quorum is lost, and recovered", beforeDisaster(2), scene.recoverQuorum},
	{"all servers are lost, and a backup is recovered", beforeTotalLoss, scene.recoverBackup},
	{"another datacenter becomes the primary one", beforePromotion, scene.promote},
	{"a backup is tried out", nil, scene.tryOutBackup},
	{"a disk is rolled back", beforeRollback, scene.rollBack},
	{"a recovery is a mistake", beforeMistake, scene.recoverByMistake},
}

func (s scene) federate() {
	if len(s.datacenters) == 1 {
		s.found("dc2")
	}
}

// voters prepares a cluster without faults, which has at least n servers.
func voters(n int) func(scene) {
	return func(s scene) {
		for len(s.dc.servers()) < n {
			s.join(s.dc, true)
		}
		s.settle(s.dc)
	}
}

// remove is `berth remove`.
func (s scene) remove(h *host) {
	s.note("removing %s", h)
	name, others := h.Name, except(s.dc.servers(), h)
	at := func() *host { return pick(s.rnd, others) }
	s.insist("remove "+h.String(), at, func(ctx context.Context, server *store.Store) error {
		_, err := store.NewRemover(server).Remove(ctx, "", name)
		return err
	})
	s.dc.setMembers(except(s.dc.members, h))
}

// removeDead lets the host come back afterwards, with all its data and keys.
func (s scene) removeDead() {
	h := s.victim()
	up := h.down(powerOff)
	s.remove(h)
	up()
}

func (s scene) rotateKeys() {
	s.insist("rotate the keys", s.dc.leader, func(ctx context.Context, server *store.Store) error {
		return store.NewCertificates(server).Rotate(ctx)
	})
}

// backup is a datacenter's last snapshot.
type backup struct {
	archive      []byte
	began, ended time.Time
}

func (s *schedule) saveSnapshot(dc *datacenter) {
	s.await("save a snapshot", func() error {
		began := time.Now()
		archive, err := dc.leader().call(s.t.Context(), http.MethodGet, "/v1/snapshot", "")
		dc.backup = backup{archive, began, time.Now()}
		return err
	})
}

// endHistory comes before a restore, which undoes writes on purpose.
func (s scene) endHistory() {
	s.settle(s.dc)
	s.stopLoad(s.dc)
	s.audit(s.dc)
}

func (s scene) restore() {
	attempts, archive := 0, s.dc.backup.archive
	at := func() *host {
		if attempts++; attempts > 1 { // an interrupted restore costs the leader its log
			s.settle(s.dc)
		}
		return s.dc.leader()
	}
	s.agreement.restoring, s.agreement.pairs = true, nil
	s.insist("restore", at, func(ctx context.Context, server *store.Store) error {
		return server.SnapshotRestore(ctx, bytes.NewReader(archive))
	})
	s.agreement.restoring = false
	s.dc.load.ledger.rewind(s.dc.backup)
	s.startLoad(s.dc)
}

// lag keeps a follower from the other servers for a while, so that some acknowledged writes have no spare copy.
func (s scene) lag(h *host) {
	s.note("%s falls behind", h)
	for _, peer := range except(s.dc.servers(), h) {
		defer s.dc.Impair(peer.Node, h.Node, memnet.Cut)()
	}
	s.sleep(between(s.rnd, time.Second, 4*time.Second))
}

// loseData destroys data of one server while another lags. Often the rest then fails, or the refill is interrupted.
func (s scene) loseData(destroy func(*host)) {
	servers := s.dc.servers()
	h := pick(s.rnd, append(servers, servers[0])) // the first was once the only voter, so it gets more than its share
	behind := pick(s.rnd, except(servers, h, s.dc.leader()))
	s.lag(behind)
	s.note("%s loses data", h)
	up := h.down(kill)
	if s.rnd.IntN(2) == 0 {
		s.outage(powerOff, except(servers, h, behind)...)
	}
	destroy(h)
	s.impair(h, servers, memnet.Link{}, s.slow())
	up()
	s.after(s.duration(), func() { s.impair(h, servers, memnet.Cut, memnet.Cut) })
	s.settle(s.dc)
}

func (s scene) corruptLog(h *host) {
	files, err := filepath.Glob(filepath.Join(h.config().DataDir, "raft", "wal", "*.wal"))
	testutil.NoError(s.t, err)
	for _, file := range files {
		data, err := os.ReadFile(file)
		testutil.NoError(s.t, err)
		if used := len(bytes.TrimRight(data, "\x00")); used > 0 {
			data[s.rnd.IntN(used)] ^= 1 << s.rnd.IntN(8)
			testutil.NoError(s.t, os.WriteFile(file, data, 0o600))
		}
	}
}

// deleteLog leaves the server its node ID and its certificate.
func (s scene) deleteLog(h *host) {
	testutil.NoError(s.t, os.RemoveAll(filepath.Join(h.config().DataDir, "raft")))
}

func (s scene) wipe(h *host) {
	h.config().DataDir = testcluster.Of(s.t).NewDir()
	s.enroll(h, s.dc)
}

// swapAddresses is a power cut after which DHCP has mixed up two servers, one of which lags.
func (s scene) swapAddresses() {
	servers := s.dc.servers()
	a := pick(s.rnd, except(servers, s.dc.leader()))
	b := pick(s.rnd, except(servers, a))
	s.lag(a)
	s.outage(powerOff, servers...)
	s.note("%s and %s swap addresses", a, b)
	former := a.IP
	s.dc.MoveTo(a.index, b.IP)
	s.dc.MoveTo(b.index, former)
	s.settle(s.dc)
}
