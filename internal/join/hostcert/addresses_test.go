package hostcert

import (
	"testing"

	"berth/internal/testkit/testutil"
)

func TestLocate_OutranksNoOtherEditAndRepairsACopyOfAnOlderRelease(t *testing.T) {
	c, err := Found(Identity{Node: "a", Datacenter: "dc1", Server: true}, "AAAAAAAAAAAAAAAAAAAAAA==")
	testutil.NoError(t, err)
	located, err := c.Roster.Edit(func(r *Roster) error {
		r.Locate([]Sighting{{Key: c.Key.Public(), Addr: "10.0.0.1:8301"}})
		return nil
	})
	testutil.NoError(t, err)
	testutil.Equal(t, located.Serial, c.Roster.Serial+1)
	testutil.Equal(t, located.ForClient(), c.Roster.ForClient())

	stripped := located.unlocated()
	testutil.Equal(t, located.Improves(stripped), true)
	testutil.Equal(t, stripped.Improves(located), false)
	testutil.Equal(t, located.Improves(located), false)
}
