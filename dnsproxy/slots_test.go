package dnsproxy

import (
	"net/netip"
	"testing"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"
)

func TestSlots_OnlyHalfOfAClientsQueriesGiveWay(t *testing.T) {
	var s slots
	s.init(100, 4)
	q, now := &wire.Query{Src: netip.MustParseAddrPort("127.0.0.1:1")}, time.Now()
	var all []*reservation
	for i := range 10 {
		own, ousted := s.take(q, 0, false, now)
		if i >= 4 && (own == nil || ousted != all[i-2]) {
			t.Fatalf("query %d: slot %v, ousted %v", i, own, ousted)
		}
		all, now = append(all, own), now.Add(stuckAfter)
	}
	now = now.Add(-stuckAfter)
	last, _ := s.take(q, 0, false, now)
	if own, _ := s.take(q, 0, false, now); own != nil {
		t.Error("a query gave way although it was not stuck")
	}
	for _, own := range append(all, last) {
		s.free(own)
	}
	testutil.Equal(t, []int{s.inUse(), len(s.accounts), s.byRule[0]}, []int{0, 0, 0})
}
