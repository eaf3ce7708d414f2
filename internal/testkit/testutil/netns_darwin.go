package testutil

import "testing"

// Offline skips the test, because nothing would keep its packets on this machine.
func Offline(t *testing.T, _ func(t *testing.T)) {
	t.Helper()
	t.Skip("network namespaces need Linux")
}
