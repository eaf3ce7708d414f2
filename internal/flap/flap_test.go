package flap

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

func TestDetector_CountsEachKeyUntilItIsCalm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d Detector
		for range 2 {
			for i := range 3 * Changes {
				time.Sleep(Calm - time.Second)
				testutil.Equal(t, d.Changed("a"), i >= Changes)
			}
			time.Sleep(time.Second)
		}
		for i := range 3 * maxKeys {
			testutil.Equal(t, d.Changed(fmt.Sprint(i)), false)
			testutil.Equal(t, len(d.series) <= maxKeys, true)
		}
	})
}

func TestLog_SummarizesAndEndsWithTheLastState(t *testing.T) {
	for _, end := range []func(*Log){(*Log).Flush, func(*Log) { time.Sleep(10 * time.Second) }} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			l := &Log{Logger: slog.New(slog.NewTextHandler(&out, nil))}
			for i := range 100 {
				l.Changed("a", "changed", "to", i)
				time.Sleep(7 * time.Second)
			}
			end(l)
			synctest.Wait()
			lines := strings.Split(strings.TrimSpace(out.String()), "\n")
			testutil.Equal(t, len(lines), Changes+4)
			for i, want := range []string{"to=8 flapping=", "to=50 last_of=42", "to=93 last_of=43", "to=99 last_of=6"} {
				if got := lines[Changes+i]; !strings.Contains(got, want) {
					t.Errorf("got %s, want %s", got, want)
				}
			}
			time.Sleep(Calm)
			synctest.Wait()
			testutil.Equal(t, len(l.held), 0)
		})
	}
}
