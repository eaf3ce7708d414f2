package resolve

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestNames_ADatacenterMayBeNamedLikeTheSearchLabel(t *testing.T) {
	testutil.Equal(t, parseCatalogName([]string{"web", "service", "short"}).dc, "short")
}
