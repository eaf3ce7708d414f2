package apitypes_test

import (
	"testing"
	"time"

	"berth/internal/apitypes"
	"berth/internal/testkit/testutil"
)

func TestLeaseNote(t *testing.T) {
	const session = "b0000000-0000-4000-8000-000000000001"
	const version1 = "berth-lease-1 " + session + " 128000000000" // as 0.6.0 writes and reads it
	testutil.Equal(t, string(apitypes.LeaseNote(session, 128*time.Second)), version1)
	for value, want := range map[string]time.Duration{version1: 128 * time.Second, "": 0, "host1 5": 0} {
		_, lease := apitypes.ReadLeaseNote([]byte(value))
		testutil.Equal(t, lease, want)
	}
}
