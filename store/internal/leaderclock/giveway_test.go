package leaderclock

import (
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

func TestGiveWay_ACorrectionEndsWhenTheLeadersClockIsMended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t.Name())
		c.Observe(time.Now().Add(time.Hour).UnixNano())
		time.Sleep(time.Minute)
		testutil.Equal(t, c.Now(), time.Now().Add(time.Hour).UnixNano())
		c.Observe(time.Now().UnixNano())
		testutil.Equal(t, c.Now(), time.Now().UnixNano())
	})
}
