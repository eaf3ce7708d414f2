package hostdns

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"berth/internal/host/sockets"
)

// pollEvery is how often an installation looks at what it waits for.
const pollEvery = 100 * time.Millisecond

// Install makes berth the host's resolver, or repairs and upgrades an installation. It changes nothing before the agent has
// answered and the user has agreed. When the host does not resolve names afterwards, it undoes that and returns errRolledBack.
func (h *Host) Install(ctx context.Context, o Options) error {
	f, err := h.prepare(&o)
	if err != nil {
		return err
	}
	if o.Mode == Print {
		fmt.Fprint(h.Out, snippets(o.Address, o.Domain))
		return nil
	}
	var needsRoot error
	if !o.DryRun && h.uid() != 0 {
		needsRoot = errors.New("installing changes files of the system and needs root: sudo berth host install; --dry-run shows the plan without")
	}
	o.olderAgent = isOlderAgent(ctx, o)
	p, err := h.plan(o, f)
	if err == nil && p.inPlace() {
		fmt.Fprintf(h.Out, "installed already in mode %s, and nothing needs repair\n", o.Mode)
		return nil
	}
	if err == nil && needsRoot != nil {
		return p.declined(needsRoot)
	}
	if err != nil {
		return cmp.Or(needsRoot, err)
	}
	p.baseline = p.takeBaseline(ctx) // before berth answers in the place of a stopped program
	giveBack, err := p.lendOwnAddr(ctx)
	if err != nil {
		return err
	}
	defer giveBack()
	revoke, err := p.grant(ctx)
	if err != nil {
		return err
	}
	defer revoke()
	names, failure := p.preflight(ctx)
	if failure != nil && !o.DryRun {
		return failure
	}
	p.show()
	if o.DryRun {
		return failure
	}
	if !o.Yes && (h.Ask == nil || !h.Ask("Apply?")) {
		return p.declined(errors.New("you did not agree, so nothing was changed; --yes agrees beforehand"))
	}
	return p.apply(ctx, names)
}

// Apply installs without a prompt and without any test of the result.
func (h *Host) Apply(ctx context.Context, o Options) error {
	f, err := h.prepare(&o)
	if err != nil {
		return err
	}
	p, err := h.plan(o, f)
	if err != nil {
		return err
	}
	return p.apply(ctx, nil)
}

// declined returns why a plan is not applied. That is no error if the plan would only upgrade a working installation.
func (p *plan) declined(why error) error {
	old := p.f.old
	if old == nil || old.Phase != phaseInstalled || old.Mode != p.o.Mode || len(p.h.differences(old)) > 0 {
		return why
	}
	fmt.Fprintf(p.h.Out, "installed already in mode %s; it stays as it is: %v\n", old.Mode, why)
	return nil
}

// prepare completes the options, and returns the facts of the host without berth.
func (h *Host) prepare(o *Options) (*facts, error) {
	now, err := h.look()
	if err != nil {
		return nil, err
	}
	f := &facts{hostFacts: *now}
	old, noRecord := h.loadRecord()
	if old != nil && o.Mode != Print {
		o.inherit(h, old, f)
		if f, err = h.beneath(old, f); err != nil {
			return nil, err
		}
	}
	if err := o.fill(h.port()); err != nil {
		return nil, err
	}
	if o.Mode == Auto {
		o.Mode = f.owner
		fmt.Fprintf(h.details(), "%s: %s; mode %s\n", resolvConf, f.why, o.Mode)
	}
	o.choose(h, f)
	if err := o.checkPort(h.port()); err != nil || o.Mode == Print {
		return f, err
	}
	switch {
	case errors.Is(noRecord, errNotInstalled):
		return f, h.checkUnrecorded() // berth's own files would be recorded as the originals
	case old != nil && old.Phase == phaseWaiting && h.now().Before(old.ConfirmBy):
		return nil, errors.New("an installation waits for `berth host confirm`")
	}
	return f, noRecord
}

// checkInstallable returns the error with which a first installation would be refused. It changes and prints nothing.
func (h *Host) checkInstallable(ctx context.Context, o Options, now *hostFacts) error {
	quiet, f := new(*h), &facts{hostFacts: *now}
	quiet.Out, o.Mode = io.Discard, f.owner
	o.choose(quiet, f)
	p, err := quiet.plan(o, f)
	if err == nil {
		_, err = p.preflight(ctx)
	}
	return err
}

// preflight tests whether the plan can work. names must resolve after the changes.
func (p *plan) preflight(ctx context.Context) (names []string, err error) {
	h, o := p.h, p.o
	for _, c := range p.changes {
		if c.Path != "" {
			if h.uid() != 0 { // a plan or a doctor's look: Install itself needs root
				continue
			}
			if err := checkWritable(h.path(c.Path)); err != nil {
				return nil, err
			}
		} else if !h.runner().Has(c.Do[0]) {
			return nil, fmt.Errorf("mode %s needs %s, which is not installed", o.Mode, c.Do[0])
		}
	}
	external := h.externalNow(ctx, o.TestName)
	for _, at := range p.listeners() {
		err := h.checkListener(ctx, at, o.target())
		if err == nil {
			fmt.Fprintf(h.details(), "berth at %s:\n", at)
			var probes []probe
			if p.newUpstreams() { // the agent's may be gone, so outside names are tested only after the change
				probes = []probe{try(ctx, "local name "+localName(o.Domain), "udp", at, localName(o.Domain), true)}
			} else {
				probes = h.selfTestSettled(ctx, at, o.target(), external)
			}
			for _, p := range probes {
				h.reportStep(p.level(), "%s: %s", p.name, p.detail)
			}
			if err = failed(probes); err != nil {
				err = fmt.Errorf("berth at %s is not ready to be the resolver, nothing was changed: %w", at, err)
			}
		}
		if err != nil && at != o.Address && at.Addr() != OwnAddr && o.Mode != Docker {
			err = fmt.Errorf("%w; --no-docker leaves containers as they are", err)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := p.checkBridges(ctx); err != nil {
		return nil, err
	}
	if o.Mode == Docker {
		return nil, nil // the host itself stays as it is
	}
	return p.mustResolve(ctx, external), nil
}

// mustResolve lists the names that programs must find after the changes. external tells whether names outside the catalog
// resolve now.
func (p *plan) mustResolve(ctx context.Context, external bool) []string {
	o := p.o
	var names []string
	if external {
		names = append(names, absolute(o.TestName))
	}
	names = append(names, localName(o.Domain))
	short := findShort(ctx, o.Address, o.Services)
	if short == "" && o.Search != None {
		short = label
	}
	if short != "" {
		p.h.reportStep(fine, "short name for the test: %s", short)
		names = append(names, short)
	}
	return names
}

// listeners are the addresses at which berth must answer.
func (p *plan) listeners() []netip.AddrPort {
	var out []netip.AddrPort
	if p.o.Mode != Docker {
		out = append(out, p.o.Address)
	}
	if at, ok := p.containerListener(); ok && p.h.standIn(at.Addr()).IsValid() {
		out = append(out, netip.AddrPortFrom(p.h.standIn(at.Addr()), at.Port()))
	}
	return out
}

// containerListener is where containers will query berth, if they do.
func (p *plan) containerListener() (_ netip.AddrPort, ok bool) {
	if p.o.Docker {
		return netip.AddrPortFrom(p.o.Bridge, p.h.port()), p.o.Bridge.IsValid()
	}
	return netip.AddrPortFrom(OwnAddr, p.h.port()), p.o.listsOwnAddr()
}

// record describes the plan, as an installation that has begun.
func (p *plan) record(names []string) *record {
	o, now := p.o, p.h.now().UTC()
	r := &record{Phase: phaseApplying, Mode: o.Mode, Address: o.Address.String(), Domain: o.Domain, Installed: now, Changes: p.changes}
	r.Choices, r.HandedOver = &o.asked, p.handedOver
	if slices.Contains(names, absolute(o.TestName)) {
		r.TestName = o.TestName
	}
	if old := p.f.old; old != nil {
		r.HandedOver = slices.Concat(old.HandedOver, r.HandedOver)
		r.TestName, r.SearchUpdated = cmp.Or(r.TestName, old.TestName), old.SearchUpdated
		r.Installed, r.DockerUpdated = old.Installed, old.DockerUpdated
		if p.dockerChanges {
			r.DockerUpdated = now
		}
		if old.hasFormerSearch() && !r.hasFormerSearch() {
			r.SearchUpdated = now
		}
	}
	return r
}

// apply makes the changes and tests them. It undoes them when the test fails or the user does not confirm.
func (p *plan) apply(ctx context.Context, names []string) (err error) {
	h, o, r := p.h, p.o, p.record(names)
	rollBack := func(cause error) error { return h.rollBack(r, cause) }
	if p.f.old == nil {
		err = os.RemoveAll(h.path(copyDir)) // an earlier release leaves it behind when it uninstalls
	} else {
		rollBack, err = p.checkpoint()
	}
	if err != nil {
		return err
	}
	retired := &removal{h: h, r: p.retired()}
	r.Changes = slices.Concat(retired.r.Changes, p.changes) // in case this process is killed
	if err := h.save(r); err != nil {
		return err
	}
	retired.files()
	written := p.pendingFiles()
	r.Changes = p.changes
	err = p.change(ctx)
	if err == nil {
		retired.commands(ctx)
	}
	if err == nil && len(names) > 0 {
		fmt.Fprintln(h.details(), "Test of this host's resolver:")
		err = h.verify(ctx, o, names)
	}
	if err == nil {
		err = p.compare(ctx)
	}
	if err == nil {
		r.Phase = phaseInstalled
		if o.Confirm > 0 {
			r.Phase, r.ConfirmBy = phaseWaiting, h.now().Add(o.Confirm).UTC()
		}
		err = h.save(r)
	}
	if err == nil && o.Confirm > 0 {
		err = h.waitConfirmed(ctx, o.Confirm)
	}
	if err != nil {
		return rollBack(err)
	}
	p.showResult(written)
	if retired.r.changes(daemonJSON) {
		fmt.Fprintln(h.Out, "Containers keep their server until you run: systemctl restart docker")
	}
	if old := p.f.old; old != nil && r.SearchUpdated != old.SearchUpdated {
		fmt.Fprintln(h.Out, "A running container keeps its search list: restart those of Compose projects.")
	}
	return nil
}

// change makes the changes in order.
func (p *plan) change(ctx context.Context) error {
	h := p.h
	if p.upstreams.Kind != "" {
		if err := h.putWithCopy(p.upstreams, upstreamsFile); err != nil {
			return fmt.Errorf("save upstreams: %w", err)
		}
		// The agent must read the file before resolv.conf names only berth itself.
		h.tellAgent(ctx, h.port())
	}
	for _, c := range p.changes {
		if c.Path == "" {
			err := h.do(ctx, c)
			if err != nil && !c.Lenient {
				return err
			}
			if err != nil {
				h.reportStep(warn, "%v", err)
			}
		}
		if !h.pending(c) {
			continue
		}
		if err := h.makeDir(c.Path); err != nil {
			return err
		}
		if err := c.After.put(h.path(c.Path)); err != nil {
			return fmt.Errorf("write %s: %w", c.Path, err)
		}
	}
	return nil
}

// do runs the program of a change, which an earlier installation may have run already.
func (h *Host) do(ctx context.Context, c change) error {
	switch {
	case slices.Equal(c.Do, startStandby):
		return h.startStandby(ctx)
	case slices.Equal(c.Undo, deleteLink) && h.exists("/sys/class/net/"+linkName):
		return nil
	}
	_, err := h.runner().Run(ctx, c.Stdin, c.Do...)
	return err
}

func (h *Host) makeDir(name string) error { return os.MkdirAll(filepath.Dir(h.path(name)), 0o755) }

// tellAgent makes the agent read its upstreams again, by its API or else by SIGHUP.
func (h *Host) tellAgent(ctx context.Context, port uint16) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	reloaded := h.Reload != nil && h.Reload(ctx) == nil
	if reloaded || h.Root != "" {
		return
	}
	for _, s := range sockets.Listening(h.Root, port) {
		for _, owner := range s.Owners {
			if h.isBerth(owner) {
				_ = syscall.Kill(owner.PID, syscall.SIGHUP)
				return
			}
		}
	}
}

// rollBack undoes an installation that failed because of cause.
func (h *Host) rollBack(r *record, cause error) error {
	fmt.Fprintf(h.details(), "Rolling back: %v\n", cause)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if left := (&removal{h: h, r: r}).run(ctx); len(left) > 0 {
		return fmt.Errorf("%w, and rolling back is not complete, see above; `berth host uninstall` tries again", cause)
	}
	if err := h.forget(); err != nil {
		return fmt.Errorf("%w, %w, but the record remains: %w", cause, errRolledBack, err)
	}
	h.tellAgent(ctx, h.port())
	return fmt.Errorf("%w; %w, everything is as before", cause, errRolledBack)
}

// waitConfirmed waits until `berth host confirm` has changed the record.
func (h *Host) waitConfirmed(ctx context.Context, limit time.Duration) error {
	fmt.Fprintf(h.Out, "Run `berth host confirm` within %v, or this is undone.\n", limit)
	end := time.NewTimer(limit)
	defer end.Stop()
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			r, err := h.loadRecord()
			if err != nil {
				return fmt.Errorf("waiting for confirmation: %w", err)
			}
			if r.Phase == phaseInstalled {
				fmt.Fprintln(h.Out, "Confirmed.")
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
func (h *Host) Confirm(dryRun bool) error {
	r, err := h.loadRecord()
	if err != nil {
		return err
	}
	switch {
	case r.Phase == phaseInstalled:
		fmt.Fprintln(h.Out, "Nothing waits for confirmation; installed in mode", r.Mode)
		return nil
	case r.Phase == phaseApplying:
		return errors.New("the installation is not finished; wait, or run `berth host uninstall`")
	case h.now().After(r.ConfirmBy):
		return fmt.Errorf("too late: it had to be confirmed by %s", r.ConfirmBy.Local().Format(time.DateTime))
	case dryRun:
		fmt.Fprintln(h.Out, "Would confirm mode", r.Mode)
		return nil
	case h.uid() != 0:
		return errors.New("confirming needs root: sudo berth host confirm")
	}
	r.Phase, r.ConfirmBy = phaseInstalled, time.Time{}
	if err := h.save(r); err != nil {
		return err
	}
	fmt.Fprintln(h.Out, "Confirmed, mode", r.Mode)
	return nil
}
