package hostcert

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestAdopt_KeepsRemovalsThatARecoveryLacks(t *testing.T) {
	for primary, removedAgain := range map[string]int{"": 1, "dc2": 2} {
		c := newCluster(t)
		renewed := Identity{Node: "reinstalled", Datacenter: "dc1"}
		keys := []PublicKey{c.join(Identity{Node: "c", Datacenter: "dc1"}).Key.Public(), c.join(server("s2")).Key.Public()}
		c.join(renewed)
		other := cluster{&Credentials{Grant: c.Grant}, t}
		other.edit(func(r *Roster) error { r.Primary = primary; r.BeginEra(); return nil })
		remove := func(r *Roster) error { r.Revoke("dc1", "c"); r.Revoke("dc1", "s2"); return nil }
		c.edit(remove)
		c.join(renewed)

		c.Adopt(other.Roster)
		testutil.Equal(t, c.Readmitted, keys[:removedAgain])
		other.edit(remove)
		c.Adopt(other.Roster)
		testutil.Equal(t, len(c.Readmitted), 0)
	}
}

// The fixture has the fields that 0.5.0 adds to version 1.
func TestFormerHosts_StayUntilTheyJoinOrAreRemoved(t *testing.T) {
	loaded, err := Load("testdata/forked", nil)
	testutil.NoError(t, err)
	testutil.Equal(t, len(loaded.Readmitted), 2)
	c, lost := cluster{loaded, t}, FormerHost{server("lost"), "10.0.0.2", false}
	testutil.Equal(t, c.Roster.FormerIn("dc1", false), []FormerHost{{server("back"), "10.0.0.1", false}, lost})
	c.join(server("back"))
	testutil.Equal(t, c.Roster.FormerIn("dc1", false), []FormerHost{lost})
	c.edit(func(r *Roster) error { r.Revoke("dc1", "lost"); return nil })
	lost.Removed = true
	testutil.Equal(t, c.Roster.Former, []FormerHost{lost})
	testutil.Equal(t, c.Roster.Exposed, false) // that host never had this authority
}
