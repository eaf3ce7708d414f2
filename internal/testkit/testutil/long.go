package testutil

import "testing"

// Long skips a test under -short, and is its first statement.
//
// CI passes -short to the suites below test that run real processes, so there this call leaves a test to
// `make test-long`. A package's own tests all run in `make unit`, and there this call only keeps a test out of
// `make race`, `make portable` and `go test -short`.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("long: runs without -short")
	}
}
