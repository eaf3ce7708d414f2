package hostcert

import (
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

func TestBeginEra_OutranksEveryLaterEditOfEarlierWriters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edit := func(r *Roster, change func(*Roster)) *Roster {
			time.Sleep(time.Minute)
			next, err := r.Edit(func(r *Roster) error { change(r); return nil })
			testutil.NoError(t, err)
			return next
		}
		rotate := func(r *Roster) { r.GossipKeys = []string{time.Now().String()} }
		backup, err := NewRoster([]string{"key"})
		testutil.NoError(t, err)
		first := edit(backup, (*Roster).BeginEra)
		second := edit(backup, (*Roster).BeginEra)
		ahead := edit(edit(second, rotate), rotate)
		time.Sleep(24 * 365 * time.Hour)
		for i, pair := range [][2]*Roster{{first, edit(backup, rotate)}, {second, edit(first, rotate)}, {edit(second, rotate), ahead}} {
			if later, earlier := pair[0].ForClient(), pair[1].ForClient(); !later.Supersedes(earlier.ID, earlier.Serial) {
				t.Errorf("pair %d: %d does not supersede %d", i, later.Serial, earlier.Serial)
			}
		}
	})
}

// The fixture has the fields that 0.4.0 adds to version 1.
func TestLoad_Recovered(t *testing.T) {
	c, err := Load("testdata/recovered", nil)
	testutil.NoError(t, err)
	r := c.Roster
	testutil.Equal(t, []string{r.Primary, r.Hosts[0].Gossip, r.Hosts[0].WANGossip}, []string{"dc2", "10.0.0.1:8301", "10.0.0.1:8302"})
	testutil.Equal(t, len(r.Expected("dc2")), 2)
	testutil.Equal(t, time.Unix(r.Serial>>eraShift*eraSeconds, 0).UTC().Format(time.DateOnly), "2026-12-29")
}
