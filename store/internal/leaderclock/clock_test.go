package leaderclock

import (
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/host/hostclock"
	"berth/internal/testkit/testutil"
)

func TestClock_CorrectsOnlyWhatLatencyCannotExplain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c Clock
		for skew, want := range map[time.Duration]time.Duration{time.Hour: time.Hour, -time.Minute: -time.Minute, -time.Second: 0} {
			c.Observe(time.Now().Add(skew).UnixNano())
			time.Sleep(time.Minute)
			testutil.Equal(t, time.Duration(c.Now()-c.Local()), want)
			c.Observe(0) // from a leader that sends no time
			testutil.Equal(t, c.Now(), c.Local())
		}
	})
}

func TestClock_KeepsTheLeadersTimeOverAStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t.Name())
		hostclock.Simulate(t.Name(), -time.Hour)
		c.Observe(time.Now().UnixNano())
		hostclock.Simulate(t.Name(), 0)
		testutil.Equal(t, c.Now(), time.Now().UnixNano())
	})
}
