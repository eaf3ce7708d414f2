package response

import (
	"testing"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"
)

func TestAnswer_IgnoresAClockStep(t *testing.T) {
	a, now := new(Response), time.Now()
	new(Table).Keep(new(wire.Query), a, now)
	testutil.Equal(t, a.Fresh(a.Settings, testutil.Stepped(t, now, time.Hour)), true)
	testutil.Equal(t, a.Fresh(a.Settings, testutil.Stepped(t, now.Add(MaxAge), -time.Hour)), false)
}
