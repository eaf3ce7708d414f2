package install

import (
	"context"
	"errors"
	"fmt"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/record"
)

// waitConfirmed returns nil if `berth host confirm` has kept the installation r, and rolls back otherwise.
// The rollback may be the user's only way back to the host, so neither a stuck writer nor a full disk prevents it.
func waitConfirmed(ctx context.Context, h *hostdns.Host, r *record.Record, limit time.Duration) error {
	h.Printf("Run `berth host confirm` within %v, or this is undone.\n", limit)
	cause := pollConfirmed(ctx, h, limit)
	ctx, cancel := context.WithTimeout(context.Background(), h.SettleTime())
	defer cancel()
	if unlock, err := record.Lock(ctx, h); err == nil {
		defer unlock()
	}
	switch now, err := record.Load(h); {
	case errors.Is(err, hostdns.ErrNotInstalled), err == nil && !now.ConfirmBy.Equal(r.ConfirmBy):
		return fmt.Errorf("not confirmed, and %w by another process", hostdns.ErrRolledBack)
	case cause == nil, err == nil && now.Phase == record.PhaseInstalled:
		h.Println("Confirmed.")
		return nil
	}
	r.Phase = record.PhaseApplying // it is too late to confirm
	_ = record.Save(h, r)
	return rollBack(h, r, cause)
}

// pollConfirmed waits until `berth host confirm` has changed the record.
func pollConfirmed(ctx context.Context, h *hostdns.Host, limit time.Duration) error {
	end := time.NewTimer(limit)
	defer end.Stop()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			r, err := record.Load(h)
			if err != nil {
				return fmt.Errorf("waiting for confirmation: %w", err)
			}
			if r.Phase == record.PhaseInstalled {
				return nil
			}
		case <-end.C:
			return fmt.Errorf("not confirmed within %v", limit)
		case <-ctx.Done():
			return fmt.Errorf("interrupted before it was confirmed: %w", context.Cause(ctx))
		}
	}
}

// Confirm keeps an installation that waits for confirmation.
func Confirm(ctx context.Context, h *hostdns.Host, dryRun bool) error {
	r, err := record.Load(h)
	if err != nil {
		return err
	}
	if r.Phase == record.PhaseWaiting && !dryRun { // before there is a record, there is nothing to lock
		unlock, err := record.Lock(ctx, h)
		if err != nil {
			return err
		}
		defer unlock()
		if r, err = record.Load(h); err != nil {
			return err
		}
	}
	switch {
	case r.Phase == record.PhaseInstalled:
		h.Println("Nothing waits for confirmation; installed in mode", r.Mode)
		return nil
	case r.Phase == record.PhaseApplying:
		return errors.New("the installation is not finished; wait, or run `berth host uninstall`")
	case h.Time().After(r.ConfirmBy):
		return fmt.Errorf("too late: it had to be confirmed by %s", r.ConfirmBy.Local().Format(time.DateTime))
	case dryRun:
		h.Println("Would confirm mode", r.Mode)
		return nil
	case h.EUID() != 0:
		return errors.New("confirming needs root: sudo berth host confirm")
	}
	if err := record.Save(h, r.Finished()); err != nil {
		return err
	}
	h.Println("Confirmed, mode", r.Mode)
	return nil
}
