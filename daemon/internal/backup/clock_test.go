package backup

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/datadir/backupfile"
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

func TestScheduler_DailyBackupsOutlastWrongClocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t)
		c := Config{Directory: s.dir, Interval: 6 * time.Hour, Keep: 4, KeepDaily: 5}
		s.Scheduler = New("n", c, s.src, testutil.Logger(t))
		step := func(times int, pause, ahead time.Duration) {
			s.src.ahead.Store(int64(ahead))
			for range times {
				time.Sleep(pause)
				_, err := s.step(&c, Content{}, nil)
				testutil.NoError(t, err)
			}
		}
		kept := func() (dayAndHour []string) {
			files, err := backupfile.List(s.dir)
			testutil.NoError(t, err)
			for _, f := range slices.Backward(files) {
				dayAndHour = append(dayAndHour, f.Time.Format("2/15"))
			}
			return dayAndHour
		}
		step(8*4, c.Interval, 0)
		want := strings.Fields("4/00 5/00 6/00 7/00 8/00 8/06 8/12 8/18 9/00")
		testutil.Equal(t, kept(), want)
		for i := range time.Duration(8) {
			step(1, time.Minute, (2*i-7)*year)
			step(1, time.Minute, 0)
		}
		testutil.Equal(t, kept()[:4], want[1:5]) // the first is older than five days by now
		step(8*4, c.Interval, 0)
		testutil.Equal(t, kept(), strings.Fields("12/00 13/00 14/00 15/00 16/00 16/06 16/12 16/18 17/00"))
	})
}
