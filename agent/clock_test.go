package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/host/hostclock"
	"berth/internal/testkit/testutil"
)

func TestAgent_ClockStep_KeepsTheLengthOfDrainsAndTTLs(t *testing.T) {
	for _, wrongBy := range []time.Duration{2 * time.Hour, -29 * 365 * 24 * time.Hour} {
		for _, restart := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				f := newFake()
				cfg := testConfig(f)
				cfg.DataDir, cfg.NodeID = t.TempDir(), "11111111-2222-3333-4444-00000000c10c"
				hostclock.Simulate(cfg.NodeID, wrongBy)
				a := newAgent(t, cfg)
				stop := start(t, a)
				reaped := ttlCheck(time.Hour)
				reaped.DeregisterCriticalServiceAfter = berth.Duration(10 * time.Minute)
				for name, check := range map[string]*berth.CheckDefinition{"ill": reaped, "web": ttlCheck(10 * time.Minute)} {
					testutil.NoError(t, a.RegisterService(t.Context(), &berth.ServiceDefinition{Name: name, Check: check}, false))
				}
				testutil.NoError(t, a.UpdateTTL("service:web", "passing", ""))
				testutil.NoError(t, a.NodeMaintenance(t.Context(), &berth.Maintenance{For: 10 * time.Minute}))
				end := time.Now().Add(10 * time.Minute)

				advance(time.Second)
				hostclock.Simulate(cfg.NodeID, 0)
				advance(2 * time.Minute)
				if restart {
					stop()
					start(t, newAgent(t, cfg))
				}
				advance(time.Until(end) - time.Second)
				testutil.Equal(t, f.ids(), "ill web _node_maintenance=critical service:ill=critical service:web=passing")
				testutil.Equal(t, f.check(berth.NodeMaintenanceCheckID).Until, end.UnixNano())
				advance(2 * time.Second)
				testutil.Equal(t, f.ids(), "web service:web=critical")
			})
		}
	}
}

func TestAgent_ClockStep_AroundARestartKeepsTheLengthOfADrain(t *testing.T) {
	for _, step := range []time.Duration{2 * time.Hour, -2 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			f := newFake()
			cfg := testConfig(f)
			cfg.DataDir, cfg.NodeID = t.TempDir(), "11111111-2222-3333-4444-00000000c10d"
			hostclock.Simulate(cfg.NodeID, 0)
			a := newAgent(t, cfg)
			stop := start(t, a)
			testutil.NoError(t, a.NodeMaintenance(t.Context(), &berth.Maintenance{For: 10 * time.Minute}))
			end := time.Now().Add(10 * time.Minute)
			stop()

			hostclock.Simulate(cfg.NodeID, step)
			start(t, newAgent(t, cfg))
			advance(2 * time.Minute)
			hostclock.Simulate(cfg.NodeID, 2*step)
			advance(time.Until(end) - time.Second)
			testutil.Equal(t, f.ids(), "_node_maintenance=critical")
			advance(2 * time.Second)
			testutil.Equal(t, f.ids(), "")
		})
	}
}

// The fixture's drain ends ten minutes after a simulation starts.
func TestAgent_ADrainOfAnotherBootEndsAtItsDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &overridable{T: t, f: newFake()}
		o.openJournal("testdata/drain-1.journal")
		defer start(t, o.a)()
		advance(9 * time.Minute)
		testutil.Equal(t, o.f.ids(), "_node_maintenance=critical")
		advance(61 * time.Second)
		testutil.Equal(t, o.f.ids(), "")
	})
}
