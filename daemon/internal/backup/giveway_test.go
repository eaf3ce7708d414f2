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

func TestGiveWay_DailyBackups(t *testing.T) {
	for name, x := range map[string]struct {
		change func(*server, *Config)
		want   string
	}{
		"fewer are wanted": {func(_ *server, c *Config) { c.KeepDaily = 1 }, "3/00 4/00 4/12"},
		"none is wanted":   {func(_ *server, c *Config) { c.KeepDaily = 0 }, "4/00 4/12"},
		"the disk fills": {func(s *server, _ *Config) {
			s.space = func(string) (free, total uint64, _ error) { return 2500, 10_000, nil }
		}, "3/12 4/00 4/12"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(t)
				s.src.size.Store(1000)
				c := Config{Directory: s.dir, Interval: 12 * time.Hour, Keep: 2, KeepDaily: 5}
				s.Scheduler = New("n", c, s.src, testutil.Logger(t))
				step := func() string {
					_, err := s.step(&c, Content{}, nil)
					testutil.NoError(t, err)
					time.Sleep(c.Interval)
					files, err := backupfile.List(s.dir)
					testutil.NoError(t, err)
					var dayAndHour []string
					for _, f := range slices.Backward(files) {
						dayAndHour = append(dayAndHour, f.Time.Format("2/15"))
					}
					return strings.Join(dayAndHour, " ")
				}
				for range 6 {
					step()
				}
				testutil.Equal(t, step(), "1/00 2/00 3/00 3/12 4/00")
				x.change(s, &c)
				testutil.Equal(t, step(), x.want)
			})
		})
	}
}
