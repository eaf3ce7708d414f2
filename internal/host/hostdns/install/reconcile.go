package install

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/version"
)

// Reconcile is Install without a user: it brings an installation up to date, with its recorded choices. It leaves the files
// that the administrator has changed, and takes over no port. It returns ErrNotInstalled if there is no installation.
func Reconcile(ctx context.Context, h *hostdns.Host) error {
	unlock, err := record.Lock(ctx, h)
	if err != nil {
		return err
	}
	defer unlock()
	if r, err := record.Load(h); err == nil && !r.InForce(h) { // only the record is left
		return hostdns.ErrNotInstalled
	}
	old, err := Resume(h)
	if err != nil {
		return err
	}
	p, err := planUpdate(ctx, h, old)
	if err != nil {
		return err
	}
	if err := p.update(ctx, old, unlock); err != nil || p.o.heldBehind == "" {
		return err
	}
	return fmt.Errorf("%w. Run `berth host install`, and then restart the containers that query Tailscale: %s", ErrHeldBehind, p.o.heldBehind)
}

// update tests and applies a plan of planUpdate.
func (p *plan) update(ctx context.Context, old *record.Record, unlock func()) error {
	h := p.h
	if old.Phase == record.PhaseInstalled && !anyPending(h, p.changes) && len(p.retired().Changes) == 0 {
		old.Release = version.Number()
		return record.Save(h, old)
	}
	p.baseline = p.takeBaseline(ctx)
	giveBack, err := p.lendOwnAddr(ctx)
	if err != nil {
		return err
	}
	defer giveBack()
	names, err := p.preflight(ctx)
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { // an earlier fault, such as a VPN's, must not block the update
		_, err := probe.Lookup(ctx, h, name)
		return err != nil
	})
	return p.applyAndUnlock(ctx, names, unlock)
}

// Outdated reports whether Reconcile has yet to see an installation, or its host's Tailscale. An earlier release leaves no
// way back from an interrupted command, so Reconcile finishes that.
func Outdated(h *hostdns.Host, r *record.Record) bool {
	return r.Release != version.Number() || r.Phase == record.PhaseInstalled && predatesTailscale(h, r)
}

func planUpdate(ctx context.Context, h *hostdns.Host, old *record.Record) (*plan, error) {
	o := Options{unattended: true, heldBehind: servedThroughTailscale(h, old)}
	f, err := prepare(h, &o)
	if err != nil {
		return nil, err
	}
	if o.unit == nil && old.Wrote(hostdns.StandbyUnit) { // the plan would remove the units
		return nil, errors.New("no agent runs under systemd: see `berth status`")
	}
	o.olderAgent = isOlderAgent(ctx, o)
	edited := slices.DeleteFunc(old.Files(), func(c record.Change) bool { return !editedSince(h, old, c) })
	o.Docker = o.Docker && old.Wrote(hostdns.DaemonJSON) && !editedSince(h, old, old.Change(hostdns.DaemonJSON))
	p, err := newPlan(h, o, f)
	if err != nil {
		return nil, err
	}
	p.changes = merged(p.changes, spared(edited))
	planned := record.Record{Changes: p.changes}
	same := !pending(h, planned.Change(hostdns.ResolvedDropIn)) && !pending(h, planned.Change(hostdns.TrustAnchorFile))
	if same && planned.Wrote(hostdns.ResolvedDropIn) && old.Phase == record.PhaseInstalled { // lookups fail while resolved restarts
		p.changes = merged(p.changes, []record.Change{{Step: record.RestartResolved, Spared: true}})
	}
	if !p.newUpstreams() {
		p.upstreams = hostfile.Entry{}
	}
	return p, nil
}

// editedSince reports whether the administrator has changed a file of r. resolv.conf has many writers, and is adopted instead.
func editedSince(h *hostdns.Host, r *record.Record, c record.Change) bool {
	now, err := hostfile.Read(h.Path(c.Path))
	return r.Phase != record.PhaseApplying && c.Path != hostdns.ResolvConfPath && (err != nil || c.Difference(now) != "")
}

// spared returns the changes for a plan that keeps them in the record without making them.
func spared(changes []record.Change) []record.Change {
	changes = slices.Clone(changes)
	for i := range changes {
		changes[i].Spared = true
	}
	return changes
}

// merged returns changes with those of update in their places.
func merged(changes, update []record.Change) []record.Change {
	all := slices.Clone(changes)
	for _, c := range update {
		if i := slices.IndexFunc(changes, func(o record.Change) bool { return o.Path == c.Path && o.Step == c.Step }); i >= 0 {
			all[i] = c
		} else {
			all = append(all, c)
		}
	}
	return all
}

// amend makes the plan's changes without a test, and adds them to the record r, which is otherwise kept.
func (p *plan) amend(ctx context.Context, r record.Record) error {
	r.Changes = merged(spared(r.Changes), p.changes)
	return p.transact(&r, func() error { return p.change(ctx, nil) })
}
