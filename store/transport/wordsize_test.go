package transport

import "testing"

// The count of requests grows beyond what a 32-bit int holds.
func TestWordSize_EachSlotGetsItsTurn(t *testing.T) {
	var pr peer
	pr.next.Store(1 << 31)
	for i := range connsPerPeer {
		if want := (i + 1) % connsPerPeer; pr.nextSlot() != &pr.slots[want] {
			t.Errorf("request %d did not get slot %d", i, want)
		}
	}
}
