package boot

import "testing"

func TestDiffers(t *testing.T) {
	now := ID{"k", "s"}
	for before, want := range map[ID]bool{now: false, {}: false, {"k", ""}: false, {"k", "t"}: true, {"l", ""}: true} {
		if now.Differs(before) != want || before.Differs(now) != want {
			t.Errorf("%v and %v: want %v", now, before, want)
		}
	}
}
