package storedir

import (
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// A start follows a leave at once: the process that leaves still has the directory.
func TestOpenDataDir_WaitsForAnAgentThatEnds(t *testing.T) {
	path := t.TempDir()
	first, err := Open(path)
	testutil.NoError(t, err)
	time.AfterFunc(300*time.Millisecond, first.Close)
	second, err := Open(path)
	testutil.NoError(t, err)
	second.Close()
}
