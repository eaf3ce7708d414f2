package replica

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/flap"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

const absent = failed + 1

// set gives an instance a state, and lets the saver work. It reports whether the disk was written.
func (f *followed) set(id string, to severity) (written bool) {
	op := berth.CatalogOp{Deregister: &berth.Deregistration{Node: "n1", ServiceID: id}}
	if to != absent {
		check := &berth.Check{Node: "n1", CheckID: id, ServiceID: id, Status: []string{"passing", "warning", "critical", "critical"}[to]}
		if to == timedOut {
			check.Output = berth.OutputTimedOut
		}
		op = berth.CatalogOp{Register: &berth.Registration{
			Node: "n1", SkipNodeUpdate: true, Service: &berth.ServiceInstance{ID: id, Name: id}, Checks: []*berth.Check{check},
		}}
	}
	written = f.apply(op)
	testutil.Equal(f.t, stateOf(f.State(), id), to)
	return written
}

func (f *followed) apply(op berth.CatalogOp) (written bool) {
	before, index := len(f.read(journalSuffix)), f.server.Index()+1
	tx := f.server.Begin()
	tx.Catalog(index, 0, []berth.CatalogOp{op})
	tx.Commit(index)
	time.Sleep(5 * time.Second)
	return len(f.read(journalSuffix)) != before
}

func stateOf(s *state.Store, id string) severity {
	if instance, checks := s.Read().InstanceChecks("n1", id); instance != nil {
		return severityOf(checks[0])
	}
	return absent
}

func whileSaving(t *testing.T, test func(*testing.T, *followed)) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollowed(t)
		testutil.Start(t, func(ctx context.Context) error {
			f.saver.run(ctx)
			return nil
		})
		test(t, f)
	})
}

func TestSaver_RestsWhileAnInstanceFlaps(t *testing.T) {
	for _, bad := range []severity{warning, timedOut, failed, absent} {
		whileSaving(t, func(t *testing.T, f *followed) {
			for i := range 101 {
				testutil.Equal(t, f.set("web", []severity{passing, bad}[i%2]), i < flap.Changes)
			}
			time.Sleep(7 * time.Second)
			f.startsAt(f.server.Index())
		})
	}
}

// A container in a crash loop has Docker's check only while it is down.
func TestSaver_RestsWhileAFailedCheckComesAndGoes(t *testing.T) {
	whileSaving(t, func(t *testing.T, f *followed) {
		for i := range 20 {
			written := f.set("web", failed)
			written = f.apply(berth.CatalogOp{Deregister: &berth.Deregistration{Node: "n1", CheckID: "web"}}) || written
			testutil.Equal(t, written, i <= flap.Changes/2)
		}
	})
}

func TestSaver_SavesARecoveryWhileAnotherInstanceFlaps(t *testing.T) {
	whileSaving(t, func(t *testing.T, f *followed) {
		for i := range 27 {
			to := []severity{passing, failed}[i%2]
			if f.set("db", to); i <= 20 {
				f.set("web", to)
			}
		}
		testutil.Equal(t, stateOf(reopen(f.file).State(), "web"), passing)
	})
}

func TestSaver_NeverLeavesAnInstanceHealthierThanItIs(t *testing.T) {
	random := testutil.Rand(t)
	whileSaving(t, func(t *testing.T, f *followed) {
		for i := range 300 {
			id := fmt.Sprint("web", random.IntN(3))
			now := (stateOf(f.server, id) + 1 + severity(random.IntN(int(absent)))) % (absent + 1)
			f.set(id, now)
			if saved := stateOf(reopen(f.file).State(), id); saved < min(now, failed) {
				t.Fatalf("step %d: %s is saved with the severity %d, but has %d", i, id, saved, now)
			}
			if i%20 == 0 {
				f.set(fmt.Sprint("new", i), passing)
				f.startsAt(f.server.Index())
			}
		}
	})
}
