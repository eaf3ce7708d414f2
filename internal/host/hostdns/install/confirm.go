package install

import (
	"context"
	"errors"
	"fmt"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/record"
)

// waitConfirmed waits until `berth host confirm` has changed the record.
func waitConfirmed(ctx context.Context, h *hostdns.Host, limit time.Duration) error {
	h.Printf("Run `berth host confirm` within %v, or this is undone.\n", limit)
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
				h.Println("Confirmed.")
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
func Confirm(h *hostdns.Host, dryRun bool) error {
	r, err := record.Load(h)
	if err != nil {
		return err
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
	r.Phase, r.ConfirmBy = record.PhaseInstalled, time.Time{}
	if err := record.Save(h, r); err != nil {
		return err
	}
	h.Println("Confirmed, mode", r.Mode)
	return nil
}
