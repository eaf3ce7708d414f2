package lag

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/consensus"
	"berth/store/replica"
)

func TestLagMeter(t *testing.T) {
	now := time.Now()
	var m Meter
	lagAt := func(applied uint64, leads bool) time.Duration {
		m.settle(now, func(index uint64) bool { return index <= applied })
		return m.Lag(leads).Truncate(time.Hour)
	}
	testutil.Equal(t, lagAt(0, false), replica.Never)
	m.add(commitSample{10, now.Add(-3 * time.Hour)})
	m.add(commitSample{20, now.Add(-2 * time.Hour)})
	m.add(commitSample{30, now.Add(-time.Hour)})
	testutil.Equal(t, lagAt(19, false), 3*time.Hour)
	testutil.Equal(t, lagAt(20, true), 2*time.Hour) // a leader whose state machine is stuck
	testutil.Equal(t, lagAt(30, false), time.Hour)  // a follower that gets no more samples
	testutil.Equal(t, lagAt(30, true), time.Duration(0))
	m.add(commitSample{99, now}) // discarded by the next leader
	m.add(commitSample{31, now})
	testutil.Equal(t, lagAt(31, false), time.Duration(0))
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
