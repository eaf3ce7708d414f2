package backup

import (
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

const year = 365 * 24 * time.Hour

// wrongClock lasts ten seconds.
func (s *server) wrongClock(by time.Duration) {
	s.src.ahead.Store(int64(by))
	time.Sleep(10 * time.Second)
	synctest.Wait()
	s.src.ahead.Store(0)
}

func TestScheduler_AWrongClockKeepsTheOrder(t *testing.T) {
	for _, by := range []time.Duration{year, -year} {
		synctest.Test(t, func(t *testing.T) {
			s := newServer(t)
			s.start(4)
			s.has(90*time.Minute, "00:00:00 01:00:00")
			s.wrongClock(by)
			s.has(time.Minute, "00:00:00 01:00:00 01:30:01 01:30:11")
			testutil.Equal(t, time.Since(time.Unix(s.Last(), 0)), 59*time.Second)
			s.stop()
			s.start(4)
			s.has(2*time.Hour, "01:30:01 01:30:11 02:30:11 03:30:11")
			s.has(time.Hour, "01:30:11 02:30:11 03:30:11 04:30:11")
			s.stop()
		})
	}
}

func TestScheduler_AFlappingClockLeavesOlderBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.start(5)
		s.has(time.Hour, "00:00:00 01:00:00")
		for range 6 {
			s.wrongClock(year)
			time.Sleep(10 * time.Second)
			synctest.Wait()
		}
		s.has(0, "00:00:00 01:00:00 01:00:01 01:01:41 01:01:51")
		s.stop()
	})
}

func TestScheduler_ARepeatedSecondOverwritesNoBackup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		s.start(4)
		s.has(time.Hour, "00:00:00 01:00:00")
		s.wrongClock(-time.Hour - time.Second)
		s.has(0, "00:00:00 01:00:00 00:00:01")
		s.stop()
	})
}
