package gcpace

import "testing"

func TestPacer(t *testing.T) {
	const mb = 1 << 20
	p := pacer{percent: normal}
	step := func(what string, allocated, live uint64, want int) {
		t.Helper()
		if got := p.next(allocated, live); got != want {
			t.Errorf("%s: GOGC %d, want %d", what, got, want)
		}
		p.percent = want
	}
	step("idle", 0, 10*mb, 100)
	step("a burst begins", 100*mb, 10*mb, 300)
	step("the same load", 100*mb, 12*mb, 300)
	step("the heap grows", 100*mb, 64*mb, 200)
	step("a heap beyond the budget", 100*mb, 300*mb, 100)
	step("the heap is small again", 100*mb, 50*mb, 256)
	for range idle - 1 {
		step("a pause", 0, 10*mb, 256)
	}
	step("a longer pause", 0, 10*mb, 100)
}
