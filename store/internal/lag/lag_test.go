package lag

import (
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/consensus"
	"berth/store/internal/leaderclock"
	"berth/store/replica"
)

func sample(index uint64, at time.Time) commitSample { return commitSample{index, at, at} }

func TestLagMeter(t *testing.T) {
	now := time.Now()
	var m Meter
	lagAt := func(applied uint64, leads bool) time.Duration {
		m.applied = func(index uint64) bool { return index <= applied }
		m.settle(now)
		return m.Lag(leads).Truncate(time.Hour)
	}
	testutil.Equal(t, lagAt(0, false), replica.Never)
	m.add(sample(10, now.Add(-3*time.Hour)))
	m.add(sample(20, now.Add(-2*time.Hour)))
	m.add(sample(30, now.Add(-time.Hour)))
	testutil.Equal(t, lagAt(19, false), 3*time.Hour)
	testutil.Equal(t, lagAt(20, true), 2*time.Hour) // a leader whose state machine is stuck
	testutil.Equal(t, lagAt(30, false), time.Hour)  // a follower that gets no more samples
	testutil.Equal(t, lagAt(30, true), time.Duration(0))
	m.add(sample(99, now)) // discarded by the next leader
	m.add(sample(31, now))
	testutil.Equal(t, lagAt(31, false), time.Duration(0))
}

func TestHeard_KeepsCurrentButDoesNotMakeSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := Meter{applied: func(index uint64) bool { return index <= 10 }, due: time.NewTimer(followerSampleEvery)}
		m.clock = new(leaderclock.Clock)
		// beats reports whether a question to the leader became due meanwhile.
		beats := func(index uint64, n int) (due bool) {
			for range n {
				time.Sleep(100 * time.Millisecond)
				select {
				case <-m.due.C:
					due = true
				default:
				}
				m.Heard(index)
			}
			return due
		}
		answered := func() {
			m.add(sample(10, time.Now()))
			m.asked.Store(m.clock.Local())
			m.settle(time.Now())
			m.due.Reset(followerSampleEvery)
			testutil.Equal(t, m.Lag(false), time.Duration(0))
		}
		testutil.Equal(t, beats(10, 3), true)
		testutil.Equal(t, m.Lag(false), replica.Never)

		answered()
		testutil.Equal(t, beats(10, 45), false)
		testutil.Equal(t, beats(10, 10), true) // for the leader's time
		testutil.Equal(t, m.Lag(false), time.Duration(0))

		for _, jump := range []time.Duration{time.Hour, -time.Hour} { // of this host's clock
			answered()
			m.asked.Add(-int64(jump))
			testutil.Equal(t, beats(10, 3), true)
		}

		answered()
		time.Sleep(time.Minute) // the process is frozen, and an old heartbeat waits
		m.Heard(10)
		testutil.Equal(t, m.Lag(false), time.Minute)

		answered()
		testutil.Equal(t, beats(11, 7), true)
		testutil.Equal(t, m.Lag(false), 700*time.Millisecond)
	})
}

func TestBetterServer(t *testing.T) {
	type survey = map[string]Status
	lags := func(d time.Duration) Status { return Status{Lag: &d} }
	old := func(contact time.Duration, index uint64) Status {
		return Status{Progress: consensus.Progress{LastContact: contact, LastIndex: index}}
	}
	previous := survey{"b": old(0, 10)}
	for name, x := range map[string]struct {
		latest survey
		want   string
	}{
		"current":            {survey{"a": lags(0), "b": lags(0)}, ""},
		"stale":              {survey{"a": lags(time.Hour), "b": lags(0), "c": lags(time.Hour)}, "b"},
		"silent":             {survey{"b": lags(0)}, "b"},
		"no leader":          {survey{"a": lags(time.Hour), "b": lags(time.Minute), "c": old(-1, 10)}, ""},
		"old, keeps up":      {survey{"a": old(1, 15), "b": old(0, 20)}, ""},
		"old, lacks entries": {survey{"a": old(1, 9), "b": old(0, 20)}, "b"},
		"old, cut off":       {survey{"a": old(time.Hour, 10), "b": old(0, 10)}, "b"},
	} {
		if got := BetterServer("a", x.latest, previous); got != x.want {
			t.Errorf("%s: got %q, want %q", name, got, x.want)
		}
	}
}
