package install

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/tailscale"
)

// Whoever changes an installation holds record.Lock, and first saves the way back in the record. So whoever gets the lock
// and finds an unfinished record knows that its writer has ended, and can roll back in its place.

const (
	rollbackLimit = 30 * time.Second
	// confirmGrace lets a command that has waited in vain roll back by itself, since it has the user's terminal.
	confirmGrace = 3 * time.Second
)

// ErrIncomplete means that a change has failed, and so has a part of its rollback.
var ErrIncomplete = errors.New("rolling back is not complete")

var errOvertaken = errors.New("another process has installed or uninstalled meanwhile")

// awaitTurn lets an unfinished change end before an installation looks at the host. What a killed command has left is
// rolled back if the watcher is about to do that. Without a watcher, the installation repairs it.
func awaitTurn(ctx context.Context, h *hostdns.Host, o Options) error {
	if r, err := record.Load(h); err != nil || r.Phase == record.PhaseInstalled || o.DryRun || o.Mode == hostdns.Print {
		return nil
	}
	unlock, err := record.Lock(ctx, h)
	if err != nil {
		return err
	}
	defer unlock()
	if h.EUID() == 0 && h.Exists(hostdns.WatchDir) {
		_, _ = Resume(h) // the installation repairs what is left
	}
	return nil
}

// isOvertaken reports whether the plan is based on an installation that has come or gone since. The caller holds the lock.
func (p *plan) isOvertaken() bool {
	now, _ := record.Load(p.h) // an unreadable record is as good as none
	if now == nil || p.f.old == nil {
		return now != p.f.old
	}
	return now.Phase != p.f.old.Phase
}

// transact makes r the record if change succeeds, and rolls back otherwise. The caller holds the lock.
func (p *plan) transact(r *record.Record, change func() error) (err error) {
	h := p.h
	if r.Rollback, err = p.checkpoint(r); err != nil {
		return err
	}
	r.Phase = record.PhaseApplying
	if err := record.Save(h, r); err != nil {
		_ = restoreRecord(h, r.Rollback.Earlier) // one of its two files may be written, and the other fails again
		return err
	}
	switch err = change(); {
	case err != nil:
	case p.o.Confirm > 0:
		r.Phase, r.ConfirmBy = record.PhaseWaiting, h.Time().Add(p.o.Confirm).UTC()
		err = record.Save(h, r)
	default:
		err = record.Save(h, r.Finished())
	}
	if err != nil {
		return rollBack(h, r, err)
	}
	return nil
}

// checkpoint returns the way back from the plan, whose record is r.
func (p *plan) checkpoint(r *record.Record) (back *record.Rollback, err error) {
	h, back := p.h, new(record.Rollback)
	if p.f.old == nil {
		return back, nil
	}
	if back.Earlier, err = record.Load(h); err != nil { // the watcher may have changed it during a prompt
		return nil, err
	}
	if p.newUpstreams() {
		if back.Upstreams, err = record.UpstreamsEntry(h); err != nil {
			return nil, err
		}
	}
	for _, c := range r.Files() {
		now, err := hostfile.Read(h.Path(c.Path))
		if err != nil {
			return nil, err
		}
		if !c.Spared {
			back.Changes = append(back.Changes, record.Change{Path: c.Path, After: now})
		}
	}
	for _, c := range back.Earlier.Changes {
		spared := slices.ContainsFunc(r.Changes, func(next record.Change) bool { return next.Spared && next.Step == c.Step })
		if c.Step != "" && !spared {
			c.Lenient = c.Lenient || c.Step == record.StartStandby // it waits for an agent, and there may be none
			back.Changes = append(back.Changes, c)
		}
	}
	return back, nil
}

// rollBack undoes the unfinished change r. It returns cause, with ErrRolledBack if the rollback is complete.
// While a file is not restored, the record stays unfinished.
func rollBack(h *hostdns.Host, r *record.Record, cause error) error {
	h.Detailf("Rolling back: %v\n", cause)
	ctx, cancel := context.WithTimeout(context.Background(), rollbackLimit)
	defer cancel()
	earlier := r.Rollback.Earlier
	if earlier == nil {
		return undoFirst(ctx, h, r, cause)
	}
	files := &plan{h: h, changes: (&record.Record{Changes: r.Rollback.Changes}).Files(), upstreams: r.Rollback.Upstreams}
	err := files.makeChanges(ctx)
	if err == nil { // new units stop before systemd forgets them
		(&removal{h: h, r: &record.Record{Changes: without(r.Changes, earlier.Changes)}}).commands(ctx)
		steps := &plan{h: h, o: Options{Mode: earlier.Mode}, f: &facts{old: r}, changes: r.Rollback.Changes}
		err = errors.Join(steps.change(ctx, nil), record.Save(h, earlier))
	}
	if err != nil {
		return fmt.Errorf("%w, and %w: %w", cause, ErrIncomplete, err)
	}
	return fmt.Errorf("%w; %w, the earlier installation stays", cause, hostdns.ErrRolledBack)
}

// undoFirst is rollBack for a host that had no installation.
func undoFirst(ctx context.Context, h *hostdns.Host, r *record.Record, cause error) error {
	if left := (&removal{h: h, r: r}).run(ctx); len(left) > 0 {
		return fmt.Errorf("%w, and %w, see above; `berth host uninstall` tries again", cause, ErrIncomplete)
	}
	if err := record.Forget(h); err != nil {
		return fmt.Errorf("%w, %w, but the record remains: %w", cause, hostdns.ErrRolledBack, err)
	}
	tellAgent(ctx, h, h.DNSPort())
	return fmt.Errorf("%w; %w, everything is as before", cause, hostdns.ErrRolledBack)
}

func restoreRecord(h *hostdns.Host, earlier *record.Record) error {
	if earlier == nil {
		return record.Forget(h)
	}
	return record.Save(h, earlier)
}

// Resume rolls back what an interrupted command has left unfinished, and returns the record afterwards. The caller holds the lock.
func Resume(h *hostdns.Host) (*record.Record, error) {
	if h.Exists(hostdns.TailscaleSocket) {
		_ = tailscale.Finish(context.Background(), h) // tailscaled may not be ready yet, and the watcher comes again
	}
	r, err := record.Load(h)
	if err != nil || r.Rollback == nil || r.Phase == record.PhaseWaiting && mayBeConfirmed(h, r) {
		return r, err
	}
	r.Rollback.Changes = slices.DeleteFunc(r.Rollback.Changes, func(c record.Change) bool { return writtenByOthers(h, r, c.Path) })
	if r.Rollback.Earlier != nil && !anyPending(h, r.Rollback.Changes) {
		if err := record.Save(h, r); err != nil { // on a full disk, each attempt would restart services in vain
			return nil, err
		}
	}
	if err := rollBack(h, r, errors.New("an install or uninstall has not finished")); !errors.Is(err, hostdns.ErrRolledBack) {
		return nil, err
	}
	return record.Load(h)
}

// mayBeConfirmed is also false once the clock has gone back, as at a reboot into 1970. The change may have broken the
// lookups that NTP needs, and then its time would never be over.
func mayBeConfirmed(h *hostdns.Host, r *record.Record) bool {
	saved, err := os.Stat(h.Path(hostdns.StateCopy))
	wentBack := err == nil && time.Until(saved.ModTime()) > time.Minute
	return !wentBack && h.Time().Before(r.ConfirmBy.Add(confirmGrace))
}

// writtenByOthers reports whether a file of r has a content that r has neither found nor planned.
func writtenByOthers(h *hostdns.Host, r *record.Record, path string) bool {
	now, err := hostfile.Read(h.Path(path))
	c := r.Change(path)
	return err == nil && c.Path != "" && !now.Same(c.After) && !now.Same(c.Before)
}
