package standby

import (
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
)

func TestRecorder_OnlyTheLossOfANameWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Recorder
		record := func(next Rules) Rules {
			time.Sleep(recordEvery)
			if !r.canWait(next) {
				r.save(next)
			}
			return r.saved
		}
		up := Rules{Services: []string{"db", "web"}, Hosts: []string{"web.lan.", "db.lan."}}
		down := Rules{Services: []string{"db"}, Hosts: []string{"db.lan.", "web.lan."}}
		for range 20 {
			testutil.Equal(t, record(up), up)
			testutil.Equal(t, record(down), up)
		}
		time.Sleep(lossWait)
		testutil.Equal(t, record(down), down)
		for _, next := range []Rules{{Hosts: []string{"new.lan."}}, {LabelHosts: []string{"new.lan."}}, {Datacenter: "dc2"}} {
			record(up)
			testutil.Equal(t, record(next), next)
		}
	})
}
