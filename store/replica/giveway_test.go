package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/choice"
	"berth/internal/flap"
	"berth/internal/proxied"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
)

// flapBetween ends with the instance web in the state last, which waits.
func (f *followed) flapBetween(first, last severity) {
	for range flap.Changes {
		f.set("web", first)
		f.set("web", last)
	}
	testutil.Equal(f.t, stateOf(reopen(f.file).State(), "web"), first)
}

func TestGiveWay_AStopSavesAFlappingInstance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollowed(t)
		stop := signal.Start(t.Context(), f.saver.run)
		defer stop()
		f.flapBetween(failed, passing)
		stop()
		testutil.Equal(t, stateOf(reopen(f.file).State(), "web"), passing)
	})
}

// The disk has the instance as warning, so it would serve it.
func TestGiveWay_ADrainOrAFailedHostIsSavedHoweverOftenItComes(t *testing.T) {
	for id, service := range map[string]string{berth.NodeHealthCheckID: "", berth.ServiceMaintenancePrefix + "web": "web"} {
		whileSaving(t, func(t *testing.T, f *followed) {
			f.flapBetween(warning, passing)
			for range flap.Changes {
				check := &berth.Check{Node: "n1", CheckID: id, ServiceID: service, Status: berth.StatusCritical}
				f.apply(berth.CatalogOp{Register: &berth.Registration{Node: "n1", SkipNodeUpdate: true, Checks: []*berth.Check{check}}})
				testutil.Equal(t, reopen(f.file).State().Read().Check("n1", id) != nil, true)
				f.apply(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "n1", CheckID: id}})
				f.saver.save()
			}
		})
	}
}

func TestGiveWay_TheRemovalOfAFlappingCheckIsSavedOnceItLasts(t *testing.T) {
	whileSaving(t, func(t *testing.T, f *followed) {
		hasCheck := func() bool { return reopen(f.file).State().Read().Check("n1", "web") != nil }
		for range flap.Changes {
			f.set("web", failed)
			f.apply(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "n1", CheckID: "web"}})
		}
		testutil.Equal(t, hasCheck(), true)
		time.Sleep(7 * time.Second)
		testutil.Equal(t, hasCheck(), false)
	})
}

// DNS holds both of these critical instances, so it would serve them from the disk.
func TestGiveWay_TheEndOfAHeldInstanceIsSaved(t *testing.T) {
	register := func(output string, meta map[string]string) berth.CatalogOp {
		check := &berth.Check{Node: "n1", CheckID: berth.DockerCheckPrefix + "web", ServiceID: "web", Status: berth.StatusCritical, Output: output}
		if output == "" {
			check.Status = berth.StatusPassing
		}
		return berth.CatalogOp{Register: &berth.Registration{
			Node: "n1", SkipNodeUpdate: true, Service: &berth.ServiceInstance{ID: "web", Name: "web", Meta: meta}, Checks: []*berth.Check{check},
		}}
	}
	for state, held := range map[string]berth.CatalogOp{
		"stopping": register(berth.OutputStopping, nil),
		"routed":   register("unhealthy", map[string]string{proxied.MetaRouted: "true"}),
	} {
		for how, end := range map[string]berth.CatalogOp{
			"exits":      register("exited", nil),
			"is removed": {Deregister: &berth.Deregistration{Node: "n1", ServiceID: "web"}},
		} {
			t.Run(state+" and "+how, func(t *testing.T) {
				whileSaving(t, func(t *testing.T, f *followed) {
					served := func() bool {
						instance, checks := reopen(f.file).State().Read().InstanceChecks("n1", "web")
						rules := choice.Rules{Hold: time.Minute, Now: time.Unix(0, 0)} // apply dates nothing
						return instance != nil && rules.Health(&berth.HealthEntry{Service: instance, Checks: checks}) == choice.Held
					}
					for range flap.Changes {
						f.apply(register("", nil))
						f.apply(held)
						f.saver.save() // as for a change of another row
						testutil.Equal(t, served(), true)
						f.apply(end)
						testutil.Equal(t, served(), false)
					}
				})
			})
		}
	}
}

// Once the disk has the instance as exited, a later stop withdraws nothing.
func TestGiveWay_AGracefulRestartLoopStillRests(t *testing.T) {
	whileSaving(t, func(t *testing.T, f *followed) {
		stopping := &berth.Check{Node: "n1", CheckID: "web", ServiceID: "web", Status: berth.StatusCritical, Output: berth.OutputStopping}
		for i := range 2 * flap.Changes {
			written := f.set("web", passing)
			written = f.apply(berth.CatalogOp{Register: &berth.Registration{Node: "n1", SkipNodeUpdate: true, Checks: []*berth.Check{stopping}}}) || written
			written = f.set("web", failed) || written
			testutil.Equal(t, written, 3*i < flap.Changes)
		}
	})
}
