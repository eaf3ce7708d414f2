package recent

import (
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

func TestNames_CountFromTheLastInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var n Names
		n.Hold("a.lan.", Claim{Service: "a"})
		time.Sleep(2 * For)
		n.Release("a.lan.")
		time.Sleep(For - time.Second)
		n.Release("a.lan.")
		testutil.Equal(t, n.Claim("a.lan.").Service, "a")
		time.Sleep(time.Second)
		testutil.Equal(t, n.Claim("a.lan.").Service, "")
		n.Release("b.lan.")
		testutil.Equal(t, len(n.All()), 0)
	})
}
