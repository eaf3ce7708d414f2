package hostclock

import (
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

func TestSteady_CountsASuspendButNoStep(t *testing.T) {
	var asleep time.Duration
	origin, calls := time.Now(), 0
	c := &steadyClock{origin: origin, uptime: func() time.Duration { calls++; return time.Since(origin) + asleep }}
	began := c.at(origin)
	passed := func(wall time.Duration) time.Duration {
		return time.Duration(c.at(testutil.Stepped(t, origin, wall)) - began).Round(time.Hour)
	}
	testutil.Equal(t, passed(2*time.Hour), time.Duration(0))
	testutil.Equal(t, passed(-2*time.Hour), time.Duration(0))
	asleep = 8 * time.Hour
	for range 10 {
		testutil.Equal(t, passed(6*time.Hour), asleep)
	}
	synctest.Test(t, func(t *testing.T) {
		began := c.at(time.Now())
		time.Sleep(time.Minute)
		testutil.Equal(t, time.Duration(c.at(time.Now())-began), time.Minute)
	})
	testutil.Equal(t, calls, 3) // one for each jump
}

func BenchmarkSteady(b *testing.B) {
	now := time.Now()
	for b.Loop() {
		Steady(now)
	}
}
