package leader

import (
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

// hold creates a session that holds the key of its name, with the lease note of a session.
func (l *sessionLog) hold(id, noted string, lease time.Duration) *berth.Session {
	x := l.create(id, "10s")
	l.change(berth.KVOp{Verb: berth.KVLock, Entry: berth.KVEntry{Key: id, Session: id, Value: apitypes.LeaseNote(noted, lease)}})
	return x
}

func TestLeases_EndAfterOneTTLWithTheirKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSessionLog(t, 0)
		lease := l.hold("lease", "lease", 10*time.Second)
		l.hold("ordinary", "another", 10*time.Second)
		l.lead()
		l.wantAfter(5*time.Second, "lease", "ordinary")
		l.leader.Renew(lease)
		l.wantAfter(10*time.Second-time.Millisecond, "lease", "ordinary")
		l.wantAfter(time.Millisecond, "ordinary")
		l.wantAfter(5 * time.Second)
		_, keys := l.state.Load().Read().KVKeys(nil, "", "")
		testutil.Equal(t, keys, []string{"ordinary"})
	})
}

// A block that an older leader has created counts on its lock delay.
func TestLeases_OneThatOutlastsItsTTLIsNotCutShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSessionLog(t, 0)
		l.hold("block", "block", 11*time.Second)
		l.lead()
		l.wantAfter(20*time.Second-time.Millisecond, "block")
		l.wantAfter(time.Millisecond)
		_, keys := l.state.Load().Read().KVKeys(nil, "", "")
		testutil.Equal(t, keys, []string{"block"})
	})
}

func TestLeases_NoRenewalIsConfirmedThatMayNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leads, deposed := func() error { return nil }, func() error { return berth.ErrNotLeader }
		l := newSessionLog(t, time.Second)
		lease, ordinary := l.hold("lease", "lease", 10*time.Second), l.create("ordinary", "10s")
		l.lead()
		testutil.Equal(t, l.leader.MayConfirm(lease, leads), true)
		testutil.Equal(t, l.leader.MayConfirm(lease, deposed), false)
		testutil.Equal(t, l.leader.MayConfirm(ordinary, deposed), true)

		l.wantAfter(10500*time.Millisecond, "lease", "ordinary") // the key's deletion is under way
		testutil.Equal(t, l.leader.MayConfirm(lease, leads), false)
		l.wantAfter(2*time.Second, "ordinary")
		testutil.Equal(t, l.leader.MayConfirm(ordinary, leads), true)
	})
}
