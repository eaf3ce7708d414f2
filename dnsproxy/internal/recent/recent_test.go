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
		n.Update("a.lan.", []string{"a"})
		time.Sleep(2 * For)
		n.Update("a.lan.", nil)
		time.Sleep(For - time.Second)
		n.Update("a.lan.", nil)
		testutil.Equal(t, n.Service("a.lan."), "a")
		time.Sleep(time.Second)
		testutil.Equal(t, n.Service("a.lan."), "")
		n.Update("b.lan.", nil)
		testutil.Equal(t, len(n.All()), 0)
	})
}
