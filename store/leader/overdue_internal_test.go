package leader

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/state"
)

func TestRemoveOverdue_NewLeaderKeepsTheDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const after = 40 * time.Second
		s, began := state.New(nil), time.Now()
		critical := &berth.Registration{
			Node: "outside", Address: "10.0.0.1", Service: &berth.ServiceInstance{Name: "web"},
			Check: &berth.Check{
				CheckID: "c", ServiceID: "web", Status: berth.StatusCritical, DeregisterAfter: berth.Duration(after),
			},
		}
		tx := s.Begin()
		testutil.NoError(t, errors.Join(tx.Catalog(1, began.UnixNano(), []berth.CatalogOp{{Register: critical}})...))
		tx.Commit(1)
		time.Sleep(after / 2) // under the previous leader

		ctx, stop := context.WithTimeout(t.Context(), time.Hour)
		defer stop()
		c := Config{
			Log:   testutil.Logger(t),
			State: func() *state.Store { return s },
			Propose: func(context.Context, command.Command) (command.Result, error) {
				stop()
				return command.Result{}, nil
			},
		}
		c.removeOverdue(ctx)
		testutil.Equal(t, time.Since(began), after)
	})
}
