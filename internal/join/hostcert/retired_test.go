package hostcert

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func listing(id Identity, key PublicKey, nodeID string) func(*Roster) error {
	return func(r *Roster) error { return r.List(Host{Identity: id, Key: key, NodeID: nodeID}, true) }
}

func revoking(r *Roster) error {
	r.Revoke("dc1", "s2")
	return nil
}

func TestGiveWay_OnlyADefiniteEntryRetiresAServer(t *testing.T) {
	type edits = []func(*Roster) error
	for name, tc := range map[string]struct {
		edits   edits
		retired bool
	}{
		"listed":                         {nil, false},
		"removed":                        {edits{revoking}, true},
		"installed again as a client":    {edits{revoking, listing(client("s2"), "new", "")}, true},
		"installed again as a server":    {edits{listing(server("s2"), "new", "other")}, true},
		"a namesake that has yet to run": {edits{listing(server("s2"), "new", "")}, false},
		"a new key for the same data":    {edits{listing(server("s2"), "new", "id")}, false},
		"back under another name":        {edits{revoking, listing(server("s3"), "new", "id")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.edit(listing(server("s2"), "old", "id"))
			for _, edit := range tc.edits {
				c.edit(edit)
			}
			testutil.Equal(t, c.Roster.Retired("id"), tc.retired)
			testutil.Equal(t, c.Roster.Retired("never listed") || c.Roster.Retired(""), false)
		})
	}
	testutil.Equal(t, (*Roster)(nil).Retired("id"), false)
}

// Clients exchange their instances while there is no leader.
func TestForClient_AdmitsAClientWithAFormerServersName(t *testing.T) {
	c := newCluster(t)
	c.edit(listing(server("s2"), "old", "id"))
	c.edit(revoking)
	testutil.Equal(t, c.Roster.ForClient().Removed("dc1", "s2"), true)
	before := c.Roster.ClientSerial
	c.edit(listing(client("s2"), "new", ""))
	view := c.Roster.ForClient()
	testutil.Equal(t, view.Removed("dc1", "s2"), false)
	testutil.Equal(t, view.isRevoked("old") && view.Serial > before, true)
}
