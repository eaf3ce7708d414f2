package flap

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

func TestGiveWay_ALoneChangeAfterFlappingIsLogged(t *testing.T) {
	for pause, delay := range map[time.Duration]time.Duration{
		10 * time.Second:   21 * time.Second,
		Calm - time.Minute: time.Minute + 3*time.Second, // the end of the period, which began when the key had settled
		2 * Calm:           0,
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			l := &Log{Logger: slog.New(slog.NewTextHandler(&out, nil))}
			defer l.Flush()
			for range 2 * Changes {
				time.Sleep(time.Second)
				l.Changed("a", "flaps")
			}
			time.Sleep(pause)
			l.Changed("a", "outage")
			time.Sleep(delay)
			synctest.Wait()
			testutil.Equal(t, strings.Count(out.String(), "outage"), 1)
		})
	}
}
