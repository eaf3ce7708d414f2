package transport

import "testing"

// The count of requests grows beyond what a 32-bit int holds.
func TestWordSize_EachSlotGetsItsTurn(t *testing.T) {
	var pr peer
	for i := range pr.slots { // all are in use
		pr.slots[i].dial = make(chan struct{}, 1)
		pr.slots[i].dial <- struct{}{}
	}
	pr.next.Store(1 << 31)
	for i := range connsPerPeer {
		if want := (i + 1) % connsPerPeer; pr.nextSlot(0) != &pr.slots[want] {
			t.Errorf("request %d did not get slot %d", i, want)
		}
	}
}
