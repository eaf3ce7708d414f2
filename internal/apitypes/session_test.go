package apitypes

import (
	"encoding/json"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

// A session is encoded again when it is forwarded, and its lock delay must keep its meaning.
func TestLockDelay_KeepsItsMeaning(t *testing.T) {
	for text, want := range map[string]time.Duration{`"5ns"`: 5, `"1m"`: time.Minute, `999`: 999 * time.Second, `1000`: 1000} {
		var first, second LockDelay
		testutil.NoError(t, json.Unmarshal([]byte(text), &first))
		again, err := json.Marshal(first)
		testutil.NoError(t, err)
		testutil.NoError(t, json.Unmarshal(again, &second))
		testutil.Equal(t, time.Duration(first), want)
		testutil.Equal(t, time.Duration(second), want)
	}
}
