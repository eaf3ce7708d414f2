package dnsproxy

import (
	"testing"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"
)

func TestAnswer_IgnoresAClockStep(t *testing.T) {
	a, now := new(answer), time.Now()
	new(table).keep(new(wire.Query), a, now)
	testutil.Equal(t, a.fresh(a.set, testutil.Stepped(t, now, time.Hour)), true)
	testutil.Equal(t, a.fresh(a.set, testutil.Stepped(t, now.Add(maxAge), -time.Hour)), false)
}
