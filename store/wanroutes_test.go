package store

import (
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
)

// If two versions computed different digests, their clients would fetch the routes at every change of members.
func TestWANRoutes_Format1(t *testing.T) {
	routes, _, err := datadir.LoadJSON[wanRoutes](datadir.WANRoutes.In("../internal/datadir/testdata"), nil)
	testutil.NoError(t, err)
	testutil.Equal(t, routes.Datacenters["dc2"].Servers, []string{"10.0.1.1:8300", "[fd00::2]:8300"})
	testutil.Equal(t, routes.digest(), "b3f076e6e956")
}
