package gcpace

import (
	"runtime/debug"
	"testing"
)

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

func TestTighten_HoldsUntilTheLastRelease(t *testing.T) {
	t.Setenv("GOGC", "")
	t.Setenv("GOMEMLIMIT", "")
	defer setPaced(normal)
	want := func(percent int) {
		t.Helper()
		if got := debug.SetGCPercent(percent); got != percent {
			t.Errorf("GOGC is %d, want %d", got, percent)
		}
	}
	first, second := Tighten(), Tighten()
	setPaced(most)
	first()
	want(tight)
	second()
	want(most)

	t.Setenv("GOGC", "300")
	defer Tighten()()
	want(most)
}
