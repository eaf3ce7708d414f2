package install

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"strings"

	"berth/internal/host/firewall"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/bridgeprobe"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/sockets"
)

var errInterrupted = errors.New("interrupted, and nothing was changed")

// checkBridges stops an installation that would leave containers without DNS. Closed ports of services do not stop it,
// since it does not make them worse.
func (p *plan) checkBridges(ctx context.Context) error {
	at, ok := p.containerListener()
	if !ok || !p.o.Docker && !p.f.Docker0.IsValid() {
		return nil
	}
	report := bridgeprobe.Examine(ctx, p.h, at, p.o.Domain)
	if ctx.Err() != nil {
		return errInterrupted
	}
	for _, f := range report.All() {
		if f.Fix == "" {
			p.h.ReportStep(f.Level, "%s", f.Text)
		}
	}
	if report.NoDNS() {
		return errors.New("containers would have no DNS, so the resolver was not changed." + p.inOneBlock(remedies("  ", report.All())) +
			"\nThen install again. Or leave containers as they are, with --no-docker.")
	}
	if notes, found := strings.CutPrefix(remedies("Note: ", report.All()), "\nNote: "); found {
		p.note(p.inOneBlock(notes))
	}
	return nil
}

// inOneBlock ends advice with all firewall commands that this host needs.
func (p *plan) inOneBlock(advice string) string {
	if more := p.o.MoreRules; more != nil && *more != "" {
		advice, *more = advice+"\nThese commands do that, and admit other agents:\n"+*more, ""
	}
	return firewall.Gather(advice)
}

// ContainerRules returns the firewall rules that an installation would ask for, each group with its reason, or "".
func ContainerRules(ctx context.Context, advertised netip.Addr) string {
	h := &hostdns.Host{Instances: func(context.Context) (netip.Addr, []netip.AddrPort) { return advertised, nil }}
	dns := sockets.FirstIPv4("docker0").Addr()
	if probe.Supervisor(ctx, h) != nil {
		dns = hostdns.OwnAddr
	}
	report := bridgeprobe.Examine(ctx, h, netip.AddrPortFrom(dns, h.DNSPort()), record.InstalledDomain(h))
	if report.Requests == nil { // a failed query alone proves no firewall: the agent may not have port 53 yet
		return ""
	}
	return remedies("  ", report.All())
}

// remedies returns a line with a prefix for each finding that has a fix.
func remedies(prefix string, findings []hostdns.Finding) (text string) {
	for _, f := range findings {
		if f.Fix != "" {
			text += "\n" + prefix + f.Text + "; " + f.Fix
		}
	}
	return text
}

// Check returns the error with which a first installation would be refused. It changes and prints nothing.
func Check(ctx context.Context, h *hostdns.Host, o Options, now *probe.Facts) error {
	quiet, f := new(*h), &facts{Facts: *now}
	quiet.Out, o.Mode = io.Discard, f.Owner
	o.choose(quiet, f)
	p, err := newPlan(quiet, o, f)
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
			if h.EUID() != 0 { // a plan or a doctor's look: Install itself needs root
				continue
			}
			if err := hostfile.CheckWritable(h.Path(c.Path)); err != nil {
				return nil, err
			}
		} else if !h.Runner().Has(c.Do()[0]) {
			return nil, fmt.Errorf("mode %s needs %s, which is not installed", o.Mode, c.Do()[0])
		}
	}
	if err := cmp.Or(probe.CheckMovedSidecar(ctx, h), p.checkOutput(ctx)); err != nil {
		return nil, err
	}
	external := probe.ExternalNow(ctx, h, o.TestName)
	for _, at := range p.listeners() {
		err := probe.CheckListener(ctx, h, at, o.Target())
		if err == nil {
			h.Detailf("berth at %s:\n", at)
			var probes []probe.Result
			if p.newUpstreams() { // the agent's may be gone, so outside names are tested only after the change
				probes = []probe.Result{probe.Try(ctx, "local name "+hostdns.LocalName(o.Domain), "udp", at, hostdns.LocalName(o.Domain), true)}
			} else {
				probes = probe.SelfTestSettled(ctx, h, at, o.Target(), external)
			}
			if ctx.Err() != nil {
				return nil, errInterrupted
			}
			for _, p := range probes {
				h.ReportStep(p.Level(), "%s: %s", p.Name, p.Detail)
			}
			if err = probe.Failed(probes); err != nil {
				err = fmt.Errorf("berth at %s is not ready to be the resolver, nothing was changed: %w", at, err)
			}
		}
		if err != nil && at != o.Address && at.Addr() != hostdns.OwnAddr && o.Mode != hostdns.Docker {
			err = fmt.Errorf("%w; --no-docker leaves containers as they are", err)
		}
		if err != nil {
			return nil, err
		}
	}
	if err := p.checkBridges(ctx); err != nil {
		return nil, err
	}
	if o.Mode == hostdns.Docker {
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
		names = append(names, hostdns.Absolute(o.TestName))
	}
	names = append(names, hostdns.LocalName(o.Domain))
	short := probe.FindShort(ctx, o.Address, o.Services)
	if short == "" && o.Search != hostdns.None {
		short = hostdns.LocalLabel
	}
	if short != "" {
		p.h.ReportStep(hostdns.Fine, "short name for the test: %s", short)
		names = append(names, short)
	}
	return names
}

// listeners are the addresses at which berth must answer.
func (p *plan) listeners() []netip.AddrPort {
	var out []netip.AddrPort
	if p.o.Mode != hostdns.Docker {
		out = append(out, p.o.Address)
	}
	if at, ok := p.containerListener(); ok && p.h.StandIn(at.Addr()).IsValid() {
		out = append(out, netip.AddrPortFrom(p.h.StandIn(at.Addr()), at.Port()))
	}
	return out
}

// containerListener is where containers will query berth, if they do.
func (p *plan) containerListener() (_ netip.AddrPort, ok bool) {
	if p.o.Docker {
		return netip.AddrPortFrom(p.o.Bridge, p.h.DNSPort()), p.o.Bridge.IsValid()
	}
	return netip.AddrPortFrom(hostdns.OwnAddr, p.h.DNSPort()), p.o.listsOwnAddr()
}
