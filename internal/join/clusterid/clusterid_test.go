package clusterid

import (
	"testing"

	"berth/internal/testkit/testutil"
)

// Survivors of different releases must compute the same ID, and read each other's.
func TestRecovered_KeepsItsFormat(t *testing.T) {
	const stored = "ORIGIN.1.1eb7c54d" // as 0.3.0 writes it
	testutil.Equal(t, Recovered("ORIGIN", []string{"b", "a"}, false), stored)
	testutil.Equal(t, Origin(stored), "ORIGIN")
	testutil.Equal(t, Supersedes(stored, "ORIGIN"), true)
}
