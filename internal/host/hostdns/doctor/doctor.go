// Package doctor shows the state of a host's resolver, and its faults with their remedies. It leaves nothing changed.
package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/sockets"
	"berth/internal/problems"
)

// view is who wants the findings.
type view int

const (
	asText     view = 1 << iota // `berth host doctor`
	asProblems                  // `berth doctor` and `berth status` on this host
	inAgent                     // the agent's report, which reaches other hosts and notifications
	ifFinished                  // with others: the examination would take an unfinished plan for the state of the host

	inCommands = asText | asProblems
	everywhere = inCommands | inAgent
)

// examination looks at one part of the host.
type examination struct {
	run   func(*doctor, context.Context)
	views view
	kind  problems.Kind // of the findings that name none
}

// examinations is the one list of what can be wrong with a host's resolver, in the order of the output.
var examinations = []examination{
	{instant((*doctor).record), inCommands, problems.KindHostSettings},
	{(*doctor).listener, inCommands, problems.KindHostDNS},
	{instant((*doctor).nameservers), everywhere, problems.KindHostDNS},
	{instant((*doctor).listening), inAgent, problems.KindHostDNS},
	{instant((*doctor).installedSearch), everywhere | ifFinished, problems.KindSearchDomain},
	{instant((*doctor).searchList), inCommands, problems.KindHostSettings},
	{(*doctor).standby, inCommands | ifFinished, problems.KindHostSettings},
	{instant((*doctor).watcher), inCommands | ifFinished, problems.KindHostSettings},
	{instant((*doctor).hooks), asText, problems.KindHostSettings},
	{instant((*doctor).link), inCommands | ifFinished, problems.KindHostDNS},
	{(*doctor).userRoutes, inCommands | ifFinished, problems.KindHostSettings},
	{instant((*doctor).nsswitch), inCommands, problems.KindHostDNS},
	{instant((*doctor).plainText), inCommands, problems.KindHostSettings},
	{(*doctor).movedUpstreams, everywhere | ifFinished, problems.KindHostSettings},
	{(*doctor).upstreams, inCommands, problems.KindUpstreamsDown},
	{(*doctor).dnsOverTLS, everywhere, problems.KindDNSOverTLS},
	{(*doctor).dockerRestart, everywhere | ifFinished, problems.KindDockerRestart},
	{(*doctor).outputFilter, inCommands, problems.KindFirewallOutput},
	{(*doctor).bridges, inCommands, problems.KindFirewall},
	{(*doctor).docker, inCommands | ifFinished, problems.KindHostSettings},
}

// instant adapts an examination that waits for nothing.
func instant(run func(*doctor)) func(*doctor, context.Context) {
	return func(d *doctor, _ context.Context) { run(d) }
}

// Finding is an entry of what Doctor prints.
type Finding struct {
	Level string // ok, warn or fail
	Text  string
	Fix   string `json:",omitempty"`
}

// Common fixes.
const (
	reinstall  = "berth host install"
	seeMessage = "see the message"
)

// doctor collects findings.
type doctor struct {
	h        *hostdns.Host
	o        install.Options
	view     view
	f        *probe.Facts
	r        *record.Record
	noRecord error // why r is nil
	list     []sockets.Socket
	out      []hostdns.Finding
}

// settledRecord is record.Load once a change that is under way has ended, which would look like an interrupted one.
func settledRecord(ctx context.Context, h *hostdns.Host) (*record.Record, error) {
	r, err := record.Load(h)
	if err != nil || r.Phase != record.PhaseApplying {
		return r, err
	}
	ctx, cancel := context.WithTimeout(ctx, h.SettleTime())
	defer cancel()
	if unlock, err := record.Lock(ctx, h); err == nil {
		defer unlock()
	}
	return record.Load(h)
}

// newDoctor takes the results of Load.
func newDoctor(h *hostdns.Host, o install.Options, v view, r *record.Record, noRecord error) (d *doctor, err error) {
	if r != nil {
		o.TestName = cmp.Or(o.TestName, r.TestName)
	}
	if err := o.Fill(h.DNSPort()); err != nil {
		return nil, err
	}
	d = &doctor{h: h, o: o, view: v, r: r, noRecord: noRecord}
	if r != nil {
		if ap, err := netip.ParseAddrPort(r.Address); err == nil {
			d.o.Address, d.o.Domain = ap, r.Domain
		}
	}
	d.f, err = probe.Look(h)
	return d, err
}

func (d *doctor) add(level, fix, format string, args ...any) {
	d.out = append(d.out, hostdns.Finding{Level: level, Text: fmt.Sprintf(format, args...), Fix: fix})
}

func (d *doctor) note(fix, format string, args ...any) {
	d.out = append(d.out, hostdns.Finding{Level: hostdns.Warn, Text: fmt.Sprintf(format, args...), Fix: fix, Note: true})
}

func (d *doctor) isBlind() bool { return d.view == inAgent && probe.IsBlind(d.h) }

// examineAll runs the view's examinations at once, since on a broken host several wait for timeouts. It leaves out the
// findings of those that ctx has cut short.
func (d *doctor) examineAll(ctx context.Context) []hostdns.Finding {
	wanted := slices.DeleteFunc(slices.Clone(examinations), func(e examination) bool { return e.views&d.view == 0 })
	if d.r != nil && d.r.Phase == record.PhaseApplying {
		wanted = slices.DeleteFunc(wanted, func(e examination) bool { return e.views&ifFinished != 0 })
	}
	return slices.Concat(hostdns.InParallel(wanted, func(e examination) []hostdns.Finding {
		own := *d
		e.run(&own, ctx)
		if deadline, ok := ctx.Deadline(); ctx.Err() != nil || ok && !time.Now().Before(deadline) { // sockets notice it first
			return nil
		}
		for i := range own.out {
			own.out[i].Kind = cmp.Or(own.out[i].Kind, e.kind)
		}
		return own.out
	})...)
}

// Run looks for what keeps names from resolving, and says how to repair it. Its error says how many findings are bad.
func Run(ctx context.Context, h *hostdns.Host, o install.Options) (findings []Finding, err error) {
	r, noRecord := settledRecord(ctx, h)
	if errors.Is(noRecord, hostdns.ErrNotInstalled) {
		noRecord = cmp.Or(record.CheckUnrecorded(h), hostdns.ErrNotInstalled)
	}
	d, err := newDoctor(h, o, asText, r, noRecord)
	if err != nil {
		return nil, err
	}
	d.list = probe.DNSSockets(ctx, h, d.o.Address.Port(), d.o.Domain)
	all := d.examineAll(ctx)
	if ctx.Err() != nil {
		return nil, errors.New("interrupted")
	}
	var text strings.Builder
	n := 0
	for _, f := range all {
		fmt.Fprintf(&text, "[%s] %s\n", f.Level, f.Text)
		if f.Level == hostdns.Fine {
			f.Fix = ""
		}
		findings = append(findings, Finding{strings.ToLower(strings.TrimSpace(f.Level)), f.Text, f.Fix})
		if f.Fix != "" {
			fmt.Fprintf(&text, "       fix: %s\n", f.Fix)
		}
		if f.Level == hostdns.Bad {
			n++
		}
	}
	if _, err := io.WriteString(h.Out, text.String()); err != nil {
		return findings, err
	}
	if n > 0 {
		return findings, fmt.Errorf("%d of %d findings are bad", n, len(all))
	}
	return findings, nil
}
