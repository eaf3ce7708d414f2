package testutil

import (
	"cmp"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Rand returns a generator and logs its seed. That is always the same without BERTH_SEED, so that a run can be repeated.
// BERTH_SEED is the seed if it is one number; any other value, such as "fresh", draws a new one.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	seed, err := strconv.ParseUint(cmp.Or(os.Getenv("BERTH_SEED"), "1"), 10, 64)
	if err != nil {
		seed = rand.Uint64N(1e9)
	}
	t.Logf("BERTH_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}
