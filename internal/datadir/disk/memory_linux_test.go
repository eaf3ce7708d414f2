package disk

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestInMemory(t *testing.T) {
	got := InMemory("/dev/shm", "/dev/shm/not/yet", "/proc", "", "/tmp", "/tmp/berth")
	testutil.Equal(t, got, []string{"/dev/shm", "/dev/shm/not/yet"})
}
