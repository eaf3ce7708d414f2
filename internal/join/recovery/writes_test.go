package recovery

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestWrites_WithoutANumberCountsOne(t *testing.T) {
	testutil.Equal(t, Writes{}.With("keys").With("roles", 3).With("roles"), Writes{{"keys", 1}, {"roles", 4}})
}
