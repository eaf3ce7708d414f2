package forward

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// Counters grow beyond what a 32-bit int holds.
func TestWordSize_RotationOfAddresses(t *testing.T) {
	e := new(entry)
	e.body = []byte("abc")
	e.turns.size, e.turns.n = 1, 3
	e.hits.Store(1 << 31)
	testutil.Equal(t, string(e.copyBody(nil, 3)), "cab")
}

func TestWordSize_ExplorationOfUpstreams(t *testing.T) {
	g := &group{policy: PolicyFastest, ups: []*upstream{{}, {}, {}, {}}}
	g.turn.Store(50<<31 - 1)
	if g.order(time.Now())[0] != g.ups[3] {
		t.Error("the last upstream did not get its turn")
	}
}
