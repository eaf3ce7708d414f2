package forward

import (
	"os"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestUpstream_IgnoresAClockStep(t *testing.T) {
	for _, step := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		u, now := new(upstream), time.Now()
		for range 2 {
			(&try{u: u, began: now}).finished(os.ErrDeadlineExceeded, now)
		}
		now = testutil.Stepped(t, now, step)
		testutil.Equal(t, []bool{u.down(now), u.dead(now)}, []bool{true, false})
		now = now.Add(time.Minute)
		testutil.Equal(t, []bool{u.down(now), u.dead(now)}, []bool{false, true})
	}
}
