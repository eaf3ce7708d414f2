package hosttoken

import (
	"testing"

	"berth/internal/testkit/testutil"
	"berth/store/internal/identity"
)

// Stored tokens are recognized by these IDs.
func TestIDs_StayAsReleased(t *testing.T) {
	in := func(dc string) *identity.Node { return &identity.Node{Datacenter: dc, Primary: "dc1"} }
	testutil.Equal(t, hostTokenID(in("dc1"), "a", true), "25f4b79e-c334-42b6-2ff8-b4d20f27b0ac")
	testutil.Equal(t, hostTokenID(in("dc2"), "a", true), "a594a0ea-1937-4fd7-6a19-17f92ab38878")
	testutil.Equal(t, hostTokenID(in("dc2"), "a", false), "540f1a52-2bb9-3bfa-78c9-dcc00187d2cc")
	testutil.Equal(t, wanID("dc2", "a"), "925fa29a-c4c4-d59d-0e58-a6a98f2d16fc")
}
