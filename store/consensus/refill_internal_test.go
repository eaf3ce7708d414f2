package consensus

import (
	"testing"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
)

// corrupted returns the directory of a server that had log, and will set it aside at its start.
func corrupted(t *testing.T, log entries, committed uint64) (dir string) {
	dir = filled(t, log, committed)
	flipText(t, dir, "entry 3.")
	return dir
}

// The cluster has grown from this server, and the refill stops while the log has it as the only voter.
func TestRefill_NeverLeadsInAnOldConfiguration(t *testing.T) {
	t.Parallel()
	alone := entries{}.configure(1, "n1").grow(2, 5)
	log := alone.configure(2, "n1", "n2").configure(2, "n1", "n2", "n3").grow(3, 5)
	dir := corrupted(t, log, 13)
	l, stop := started(t, dir)
	testutil.NoError(t, newPeer(t, "n2", 3, l).send(nil, 13, alone...))
	for _, term := range []uint64{4, 5} { // before and after a restart
		r := l.raft.Load()
		eventually(t, "it stands for election", func() bool { return r.CurrentTerm() >= term })
		// Raft handles this request after the election.
		wantError(t, newPeer(t, "n2", 1, l).send(nil, 0, alone[0]), errRejected)
		testutil.Equal(t, r.State(), raft.Candidate)
		testutil.Equal(t, r.ReloadableConfig().ElectionTimeout, heldElection)
		testutil.Equal(t, l.Alone(), false)
		stop()
		l, stop = started(t, dir)
	}
	testutil.NoError(t, newPeer(t, "n2", 9, l).send(alone.last(), 13, log[len(alone):]...))
	testutil.Equal(t, l.Refilling(), false)
	testutil.Equal(t, l.raft.Load().ReloadableConfig().ElectionTimeout <= 6*baseElection, true) // the most for a slow disk
}

// A second corruption during the refill must not be taken for that of a lone server.
func TestRefill_IsCorruptedAgain(t *testing.T) {
	alone := entries{}.configure(1, "n1").grow(2, 5)
	log := alone.configure(2, "n1", "n2", "n3").grow(2, 5)
	dir := corrupted(t, log, 12)
	l, stop := started(t, dir)
	testutil.NoError(t, newPeer(t, "n2", 2, l).send(nil, 12, alone...))
	stop()
	flipText(t, dir, "entry 3.")
	l, _ = started(t, dir)
	testutil.Equal(t, l.disk.missing(), log.end())
}

func TestRefill_VotesAsTheLostLogWould(t *testing.T) {
	grown := entries{}.configure(1, "n1", "n2").grow(1, 4)
	three := grown.configure(1, "n1", "n2", "n3").grow(1, 4)
	shrunk := three.configure(1, "n1", "n2").grow(1, 4)
	for name, c := range map[string]struct {
		had, refilled entries
		candidate     string
		last          uint64
		granted       bool
	}{
		"it has all":                           {three, nil, "n2", 10, true},
		"it lacks one entry":                   {three, nil, "n2", 9, false},
		"the refill is at two voters":          {three, grown, "n2", 9, false},
		"the other of two lacks the end":       {grown, nil, "n2", 3, true},
		"the other of two lacks the shrinking": {shrunk, nil, "n2", 9, false},
		"the refill does not know it yet":      {three, grown, "n3", 10, true},
		"a removed server":                     {shrunk, nil, "n3", 12, false},
	} {
		t.Run(name, func(t *testing.T) {
			l, _ := started(t, corrupted(t, c.had, 1))
			if c.refilled != nil {
				testutil.NoError(t, newPeer(t, "n2", 1, l).send(nil, 2, c.refilled...))
			}
			err := newPeer(t, c.candidate, 7, l).askVote(Position{1, c.last})
			if c.granted {
				testutil.NoError(t, err)
			} else {
				wantError(t, err, errNoVote)
			}
		})
	}
}

// A leader sends its snapshot again when the response to the entries after it is lost.
func TestRefill_ASecondSnapshotDoesNotEndIt(t *testing.T) {
	log := entries{}.configure(1, "n1", "n2", "n3").grow(2, 39)
	l, _ := started(t, corrupted(t, log, 40))
	leader := newPeer(t, "n2", 2, l)
	for range 2 {
		testutil.NoError(t, leader.install(Position{2, 10}, voters("n1", "n2", "n3")))
		testutil.NoError(t, leader.send(log[9], 40, log[10:20]...))
	}
	wantError(t, newPeer(t, "n3", 3, l).askVote(Position{2, 25}), errNoVote)
}

// A deposed leader still has the wiped server as a voter, and must not get its acknowledgement.
func TestBlank_CountsOnlyAfterItWasAddedAgain(t *testing.T) {
	l, _ := started(t, t.TempDir())
	log := entries{}.configure(1, "n1", "n2", "n3").grow(1, 2)
	leader := newPeer(t, "n2", 1, l)
	leader.envelope.nonVoter = false
	wantError(t, leader.heartbeat(mark{}), errBlank)
	wantError(t, leader.send(nil, 3, log...), errBlank)
	wantError(t, leader.askVote(log.end()), errBlank)
	testutil.Equal(t, l.Empty() && l.ClusterID() == "", true)
	leader.envelope.nonVoter = true
	testutil.NoError(t, leader.send(nil, 3, log...))
	leader.envelope.nonVoter = false
	testutil.NoError(t, leader.heartbeat(mark{}))
}

// The record of 0.2.0 has no partner, and 0.2.0 ignores that of this version.
func TestRecord_StoredPartner(t *testing.T) {
	l := single(t, withFacts(t, `{"ID":"n1","Others":1,"Partner":{"ID":"n2","Since":{"Term":2,"Index":5}},`+
		`"Missing":{"Term":2,"Index":9}}`))
	defer l.Close()
	testutil.Equal(t, l.disk.mayLead("n2", Position{2, 5}), true)
	testutil.Equal(t, l.disk.mayLead("n2", Position{2, 4}), false)
}
