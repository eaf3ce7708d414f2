package leader

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/host/hostclock"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/state"
)

// expiringState has a token and a critical service that are to go after life.
func expiringState(t *testing.T, now time.Time, life time.Duration) *state.Store {
	s := state.New(nil)
	tx := s.Begin()
	errs := tx.Catalog(1, now.UnixNano(), []berth.CatalogOp{{Register: &berth.Registration{
		Node: "outside", Address: "10.0.0.1", Service: &berth.ServiceInstance{Name: "web"},
		Check: &berth.Check{CheckID: "c", ServiceID: "web", DeregisterAfter: berth.Duration(life)},
	}}})
	_, err := tx.ACL(1, now.UnixNano(), &berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{
		AccessorID: berth.NewUUID(), SecretID: berth.NewUUID(), Expires: now.Add(life).UnixNano(),
	}})
	testutil.NoError(t, errors.Join(append(errs, err)...))
	tx.Commit(1)
	return s
}

func TestExpiry_AWrongClockDeletesNothingEarly(t *testing.T) {
	const life, year = 3 * time.Hour, 365 * 24 * time.Hour
	for name, c := range map[string]struct {
		offsets [4]time.Duration // at the write, at the election, 5 minutes later, and 10 minutes later
		want    time.Duration    // from the election to the deletion
	}{
		"right":                     {want: life},
		"ahead for a while":         {[4]time.Duration{0, 0, year, 0}, life},
		"behind for a while":        {[4]time.Duration{0, 0, -year, 0}, life},
		"ahead at the election":     {[4]time.Duration{0, year, 0, 0}, life},
		"behind at the write":       {[4]time.Duration{-year, -year, 0, 0}, life},
		"expired in a short outage": {[4]time.Duration{-life - time.Minute}, time.Minute},
		"expired long ago":          {[4]time.Duration{-year}, time.Hour},
	} {
		for kind, loop := range map[string]func(*Config, context.Context){"token": (*Config).removeExpired, "service": (*Config).removeOverdue} {
			t.Run(name+"/"+kind, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					id, began := berth.NewUUID(), time.Now()
					s := expiringState(t, began.Add(c.offsets[0]), life)
					for i, offset := range c.offsets[1:] {
						defer time.AfterFunc(time.Duration(i)*5*time.Minute, func() { hostclock.Simulate(id, offset) }).Stop()
					}
					synctest.Wait()
					ctx, stop := context.WithTimeout(t.Context(), 2*life)
					defer stop()
					loop(&Config{
						Log: testutil.Logger(t), Self: Self{ID: id}, State: func() *state.Store { return s },
						Propose: func(context.Context, command.Command) (command.Result, error) {
							stop()
							return command.Result{}, nil
						},
					}, ctx)
					testutil.Equal(t, time.Since(began).Truncate(time.Minute), c.want)
				})
			})
		}
	}
}
