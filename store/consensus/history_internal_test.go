package consensus

import (
	"testing"

	"berth/internal/testkit/testutil"
)

// The server has a newer disk copy than the others, which have gone on from entry 5.
func TestHistory_AContradictedServerSetsItsFilesAside(t *testing.T) {
	common := entries{}.configure(1, "n1", "n2", "n3").grow(1, 4)
	own := common.grow(3, 5)
	for name, tell := range map[string]func(*peer) error{
		"entries of a later term": func(p *peer) error {
			return p.send(common.last(), 5, common.grow(4, 1).last())
		},
		"other entries of the same term": func(p *peer) error {
			p.term = 3
			return p.send(common.last(), 5, common.grow(3, 1).last())
		},
		"more entries of the same term": func(p *peer) error {
			p.term = 3
			theirs := common.grow(3, 6)
			return p.send(theirs[9], 11, theirs[10])
		},
		"a snapshot": func(p *peer) error { return p.install(Position{4, 7}, voters("n1", "n2", "n3")) },
		"the heartbeat of an earlier term": func(p *peer) error {
			p.term = 2
			return p.heartbeat(markOf(common.grow(2, 30).last()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir, told := filled(t, own, 10), make(chan bool, 1)
			l, stop := started(t, dir, func(o *Options) { o.OnDiverged = func() { told <- true } })
			wantError(t, tell(newPeer(t, "n2", 4, l)), errDiverged)
			wantError(t, newPeer(t, "n2", 5, l).heartbeat(mark{}), errDiverged)
			testutil.Equal(t, len(told), 1)
			stop()

			l, _ = started(t, dir)
			testutil.Equal(t, l.Refilling() && !l.Empty(), true)
			wantError(t, newPeer(t, "n3", 5, l).askVote(Position{1, 99}), errNoVote)
			testutil.NoError(t, newPeer(t, "n2", 6, l).askVote(Position{4, 99})) // the quorum may need it
			theirs := common.grow(7, 2)
			testutil.NoError(t, newPeer(t, "n2", 7, l).send(nil, 7, theirs...))
			testutil.Equal(t, l.Refilling(), false)

			testutil.Equal(t, len(l.DivergedDirs()), 1)
			kept := open(t, l.DivergedDirs()[0])
			defer kept.Close()
			testutil.Equal(t, kept.committed(), uint64(10))
		})
	}
}

func TestHistory_OrdinaryConflictsPass(t *testing.T) {
	common := entries{}.configure(1, "n1", "n2", "n3").grow(1, 4)
	l, _ := started(t, filled(t, common.grow(2, 5), 5))
	next := common.grow(3, 2)
	testutil.NoError(t, newPeer(t, "n2", 3, l).send(common.last(), 7, next[5:]...))
	l.Committed(7)
	deposed := common.grow(2, 9)
	wantError(t, newPeer(t, "n3", 2, l).send(deposed[7], 5, deposed[8:]...), errRejected)
	wantError(t, newPeer(t, "n3", 2, l).heartbeat(markOf(common.last())), errRejected)
	testutil.Equal(t, l.Diverged(), false)
}
