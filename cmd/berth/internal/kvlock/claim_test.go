package kvlock

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestReadNote(t *testing.T) {
	const version1 = "berth-lease-1 b0000000-0000-4000-8000-000000000001 128000000000"
	for value, want := range map[string]time.Duration{version1: 128 * time.Second, "": 0, "host1 5": 0} {
		_, lease := readNote([]byte(value))
		testutil.Equal(t, lease, want)
	}
}
