package testutil

import (
	"cmp"
	"os"
	"strconv"
	"strings"
	"testing"
)

// Seeds returns those that BERTH_SEED lists, as in 7 or 1-20 or 3,8. Without it, Seeds returns the fixed ones.
func Seeds(t testing.TB, fixed ...uint64) (seeds []uint64) {
	t.Helper()
	list := os.Getenv("BERTH_SEED")
	if list == "" {
		return fixed
	}
	for part := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(strings.TrimSpace(part), "-")
		if !isRange {
			to = from
		}
		first, badFirst := strconv.ParseUint(from, 10, 63)
		last, badLast := strconv.ParseUint(to, 10, 63)
		if cmp.Or(badFirst, badLast) != nil || last < first {
			t.Fatalf("BERTH_SEED=%s is no list of seeds: write it like 7 or 1-20 or 3,8", list)
		}
		for seed := first; seed <= last; seed++ {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}
