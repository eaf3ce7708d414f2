// Package install plans, applies, repairs and undoes the changes that make berth its host's resolver.
package install

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/tailscale"
	"berth/internal/host/sockets"
	"berth/internal/version"
)

// pollEvery is how often an installation looks at what it waits for.
const pollEvery = 100 * time.Millisecond

// Install makes berth the host's resolver, or repairs and upgrades an installation. It changes nothing before the agent has
// answered and the user has agreed. When the host does not resolve names afterwards, it undoes that and returns ErrRolledBack.
func Install(ctx context.Context, h *hostdns.Host, o Options) error {
	for {
		if err := awaitTurn(ctx, h, o); err != nil {
			return err
		}
		if err := planAndApply(ctx, h, o); !errors.Is(err, errOvertaken) {
			return err
		}
		h.Printf("Starting again, because %v.\n", errOvertaken)
	}
}

func planAndApply(ctx context.Context, h *hostdns.Host, o Options) error {
	f, err := prepare(h, &o)
	if err != nil {
		return err
	}
	if o.Mode == hostdns.Print {
		h.Printf("%s", snippets(o.Address, o.Domain, o.UserDomains))
		return nil
	}
	var needsRoot error
	if !o.DryRun && h.EUID() != 0 {
		needsRoot = errors.New("installing changes files of the system and needs root: sudo berth host install; --dry-run shows the plan without")
	}
	o.olderAgent = isOlderAgent(ctx, o)
	p, err := newPlan(h, o, f)
	if err == nil && p.inPlace() {
		h.Printf("installed already in mode %s, and nothing needs repair\n", o.Mode)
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
	if ctx.Err() != nil { // which has made the tests fail
		return errInterrupted
	}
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
func Apply(ctx context.Context, h *hostdns.Host, o Options) error {
	f, err := prepare(h, &o)
	if err != nil {
		return err
	}
	p, err := newPlan(h, o, f)
	if err != nil {
		return err
	}
	return p.apply(ctx, nil)
}

// declined returns why a plan is not applied. That is no error if the plan would only upgrade a working installation.
func (p *plan) declined(why error) error {
	old := p.f.old
	if old == nil || old.Phase != record.PhaseInstalled || old.Mode != p.o.Mode || len(record.Differences(p.h, old)) > 0 {
		return why
	}
	p.h.Printf("installed already in mode %s; it stays as it is: %v\n", old.Mode, why)
	return nil
}

// prepare completes the options, and returns the facts of the host without berth.
func prepare(h *hostdns.Host, o *Options) (*facts, error) {
	now, err := probe.Look(h)
	if err != nil {
		return nil, err
	}
	f := &facts{Facts: *now}
	old, noRecord := record.Load(h)
	if old != nil && o.Mode != hostdns.Print {
		o.inherit(h, old, f)
		if f, err = beneath(h, old, f); err != nil {
			return nil, err
		}
	}
	if err := o.Fill(h.DNSPort()); err != nil {
		return nil, err
	}
	if o.Mode == hostdns.Auto {
		o.Mode = f.Owner
		if err := o.chooseForTailscale(h, f); err != nil {
			return nil, err
		}
		h.Detailf("%s: %s; mode %s\n", hostdns.ResolvConfPath, f.Why, o.Mode)
	}
	o.choose(h, f)
	if err := o.checkPort(h.DNSPort()); err != nil || o.Mode == hostdns.Print {
		return f, err
	}
	switch {
	case errors.Is(noRecord, hostdns.ErrNotInstalled):
		return f, record.CheckUnrecorded(h) // berth's own files would be recorded as the originals
	case old != nil && old.Phase == record.PhaseWaiting && h.Time().Before(old.ConfirmBy):
		return nil, errors.New("an installation waits for `berth host confirm`")
	}
	return f, noRecord
}

// record describes the plan as an installation.
func (p *plan) record(names []string) *record.Record {
	o, now, dockerd := p.o, p.h.Time().UTC(), probe.DockerStarted(p.h).UTC()
	r := &record.Record{Release: version.Number(), Mode: o.Mode, Address: o.Address.String(), Domain: o.Domain,
		Installed: now, DockerdAtInstall: &dockerd, Changes: p.changes}
	r.Choices, r.HandedOver = &o.asked, p.handedOver
	if slices.Contains(names, hostdns.Absolute(o.TestName)) {
		r.TestName = o.TestName
	}
	if p.hadOwnAddr { // an uninstall has left it for a dockerd that may still hand it out
		r.DockerReplaced = []string{hostdns.OwnAddr.String()}
	}
	if old := p.f.old; old != nil {
		r.HandedOver = slices.Concat(old.HandedOver, r.HandedOver)
		r.TestName, r.SearchUpdated = cmp.Or(r.TestName, old.TestName), old.SearchUpdated
		r.Installed, r.DockerUpdated, r.DockerReplaced = old.Installed, old.DockerUpdated, old.DockerReplaced
		r.DockerdAtInstall, r.DockerdAtUpdate = old.DockerdAtInstall, old.DockerdAtUpdate
		if p.dockerChanges {
			r.DockerUpdated, r.DockerdAtUpdate, r.DockerReplaced = now, &dockerd, p.dockerServers
		}
		if old.HasFormerSearch() && !r.HasFormerSearch() {
			r.SearchUpdated = now
		}
	}
	return r
}

// apply makes the changes and tests them. It undoes them when the test fails or the user does not confirm.
func (p *plan) apply(ctx context.Context, names []string) error {
	if err := p.h.MakeDir(hostdns.StateCopy); err != nil { // the lock is there too
		return err
	}
	unlock, err := record.Lock(ctx, p.h)
	if err != nil {
		return err
	}
	defer unlock()
	if p.isOvertaken() {
		return errOvertaken
	}
	if p.f.old == nil {
		_ = os.Remove(p.h.Path(hostdns.UpstreamsCopy)) // an earlier release leaves it behind when it uninstalls
	}
	return p.applyAndUnlock(ctx, names, unlock)
}

// applyAndUnlock is apply for the holder of the lock, which a confirmation needs too.
func (p *plan) applyAndUnlock(ctx context.Context, names []string, unlock func()) error {
	h, r := p.h, p.record(names)
	retired := &removal{h: h, r: p.retired()}
	written := p.pendingFiles()
	r.Changes = slices.Concat(retired.r.Changes, p.changes) // in case this process is killed
	err := p.transact(r, func() error {
		retired.files()
		r.Changes = p.changes
		err := p.change(ctx, retired.r.Changes)
		if err == nil {
			err = p.test(ctx, names)
		}
		if err != nil {
			return cmp.Or(context.Cause(ctx), err) // an interruption kills the running program or lookup
		}
		return nil
	})
	unlock()
	if err == nil && p.o.Confirm > 0 {
		err = waitConfirmed(ctx, h, r, p.o.Confirm)
	}
	if err != nil {
		return err
	}
	p.showResult(written)
	if retired.r.Wrote(hostdns.DaemonJSON) {
		h.Println(probe.RestartEffect(ctx, h))
		h.Println("Containers keep their server until you run: " + probe.RestartDocker(h))
	}
	if old := p.f.old; old != nil && r.SearchUpdated != old.SearchUpdated {
		h.Println("A running container keeps its search list: restart those of Compose projects.")
	}
	return nil
}

// test looks up the names, and those of the baseline.
func (p *plan) test(ctx context.Context, names []string) error {
	if len(names) > 0 {
		p.h.Detailf("Test of this host's resolver:\n")
		if err := verify(ctx, p.h, p.o, names); err != nil {
			return err
		}
	}
	return p.compare(ctx)
}

// change makes the changes, then runs the commands that undo those of retired, and tells Tailscale.
func (p *plan) change(ctx context.Context, retired []record.Change) error {
	if err := p.makeChanges(ctx); err != nil {
		return err
	}
	(&removal{h: p.h, r: &record.Record{Changes: retired}}).commands(ctx)
	if p.o.Mode == hostdns.Docker && (p.f.old == nil || p.f.old.Mode == hostdns.Docker) {
		return nil
	}
	return tailscale.Reload(ctx, p.h)
}

// makeChanges saves the upstreams, and makes the changes in order.
func (p *plan) makeChanges(ctx context.Context) error {
	h := p.h
	if p.upstreams.Kind != "" {
		if err := record.SaveUpstreams(h, p.upstreams); err != nil {
			return fmt.Errorf("save upstreams: %w", err)
		}
		// The agent must read the file before resolv.conf names only berth itself.
		tellAgent(ctx, h, h.DNSPort())
	}
	for _, c := range p.changes {
		if c.Path == "" && !c.Spared {
			err := runStep(ctx, h, c)
			if err != nil && !c.Lenient {
				return err
			}
			if err != nil {
				h.ReportStep(hostdns.Warn, "%v", err)
			}
		}
		if !pending(h, c) {
			continue
		}
		if err := h.MakeDir(c.Path); err != nil {
			return err
		}
		if err := c.After.Put(h.Path(c.Path)); err != nil {
			return fmt.Errorf("write %s: %w", c.Path, err)
		}
	}
	return nil
}

// runStep runs the program of a change, which an earlier installation may have run already.
func runStep(ctx context.Context, h *hostdns.Host, c record.Change) error {
	switch {
	case c.Step == record.StartStandby:
		return awaitStandby(ctx, h)
	case togglesTailscale(h, c):
		return tailscale.Toggle(ctx, h) // the hook then writes the record, and the two never forward to each other
	case len(c.Do()) == 0, c.Step == record.AddLink && h.Exists("/sys/class/net/"+hostdns.LinkName):
		return nil
	}
	_, err := h.Runner().Run(ctx, c.Stdin, c.Do()...)
	return err
}

// tellAgent makes the agent read its upstreams again, by its API or else by SIGHUP.
func tellAgent(ctx context.Context, h *hostdns.Host, port uint16) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	reloaded := h.Reload != nil && h.Reload(ctx) == nil
	if reloaded || h.Root != "" {
		return
	}
	for _, s := range sockets.Listening(h.Root, port) {
		for _, owner := range s.Owners {
			args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", owner.PID)) // the standby has the same sockets
			if h.IsBerth(owner) && !bytes.Contains(args, []byte("\x00host\x00standby\x00")) {
				_ = syscall.Kill(owner.PID, syscall.SIGHUP)
				return
			}
		}
	}
}
