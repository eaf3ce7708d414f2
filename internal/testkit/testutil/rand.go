package testutil

import (
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
)

// Rand returns a generator and logs its seed: BERTH_SEED if that is one number, or else a new one.
func Rand(t testing.TB) *rand.Rand {
	t.Helper()
	seed, err := strconv.ParseUint(os.Getenv("BERTH_SEED"), 10, 64)
	if err != nil {
		seed = rand.Uint64N(1e9)
	}
	t.Logf("BERTH_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}
