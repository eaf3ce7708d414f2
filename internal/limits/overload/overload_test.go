package overload

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

func TestRecord_LastsAMinuteAndLogsOnceInIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Record
		var out strings.Builder
		log, full := slog.New(slog.NewTextHandler(&out, nil)), errors.New("full")
		testutil.NoError(t, r.Recent())
		for range 90 {
			r.Note(log, full)
			time.Sleep(time.Second)
		}
		testutil.Equal(t, strings.Count(out.String(), "full"), 2)
		time.Sleep(58 * time.Second)
		if !errors.Is(r.Recent(), full) {
			t.Errorf("after 59 s: %v", r.Recent())
		}
		time.Sleep(time.Second)
		testutil.NoError(t, r.Recent())
	})
}
