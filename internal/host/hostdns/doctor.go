package hostdns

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

	"berth/internal/host/sockets"
	"berth/internal/problems"
)

// view is who wants the findings.
type view int

const (
	asText     view = 1 << iota // `berth host doctor`
	asProblems                  // `berth doctor` and `berth status` on this host
	inAgent                     // the agent's report, which reaches other hosts and notifications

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
	{instant((*doctor).installedSearch), everywhere, problems.KindSearchDomain},
	{instant((*doctor).searchList), inCommands, problems.KindHostSettings},
	{(*doctor).standby, inCommands, problems.KindHostSettings},
	{instant((*doctor).link), inCommands, problems.KindHostDNS},
	{instant((*doctor).nsswitch), inCommands, problems.KindHostDNS},
	{instant((*doctor).plainText), inCommands, problems.KindHostSettings},
	{(*doctor).movedUpstreams, everywhere, problems.KindHostSettings},
	{(*doctor).upstreams, inCommands, problems.KindUpstreamsDown},
	{(*doctor).dnsOverTLS, everywhere, problems.KindDNSOverTLS},
	{instant((*doctor).dockerRestart), everywhere, problems.KindDockerRestart},
	{(*doctor).bridges, inCommands, problems.KindFirewall},
	{(*doctor).docker, inCommands, problems.KindHostSettings},
}

// instant adapts an examination that waits for nothing.
func instant(run func(*doctor)) func(*doctor, context.Context) {
	return func(d *doctor, _ context.Context) { run(d) }
}

// finding is a result of an examination.
type finding struct {
	level string // ok, warn, FAIL
	text  string
	fix   string
	kind  problems.Kind
	// note marks a warning that is no fault of the host: the administrator's choice, or what could not be examined.
	note bool
}

// Finding is an entry of what Doctor prints.
type Finding struct {
	Level string // ok, warn or fail
	Text  string
	Fix   string `json:",omitempty"`
}

const (
	fine = "ok  "
	warn = "warn"
	bad  = "FAIL"
)

func (f finding) isBad() bool { return f.level == bad }

// Common fixes.
const (
	reinstall  = "berth host install"
	seeMessage = "see the message"
)

// doctor collects findings.
type doctor struct {
	h        *Host
	o        Options
	view     view
	f        *hostFacts
	r        *record
	noRecord error // why r is nil
	list     []sockets.Socket
	out      []finding
}

// newDoctor takes the results of loadRecord.
func (h *Host) newDoctor(o Options, v view, r *record, noRecord error) (d *doctor, err error) {
	if r != nil {
		o.TestName = cmp.Or(o.TestName, r.TestName)
	}
	if err := o.fill(h.port()); err != nil {
		return nil, err
	}
	d = &doctor{h: h, o: o, view: v, r: r, noRecord: noRecord}
	if r != nil {
		if ap, err := netip.ParseAddrPort(r.Address); err == nil {
			d.o.Address, d.o.Domain = ap, r.Domain
		}
	}
	d.f, err = h.look()
	return d, err
}

func (d *doctor) add(level, fix, format string, args ...any) {
	d.out = append(d.out, finding{level: level, text: fmt.Sprintf(format, args...), fix: fix})
}

func (d *doctor) note(fix, format string, args ...any) {
	d.out = append(d.out, finding{level: warn, text: fmt.Sprintf(format, args...), fix: fix, note: true})
}

func (d *doctor) isBlind() bool { return d.view == inAgent && d.h.isBlind() }

// examineAll runs the view's examinations at once, since on a broken host several wait for timeouts. It leaves out the
// findings of those that ctx has cut short.
func (d *doctor) examineAll(ctx context.Context) []finding {
	wanted := slices.DeleteFunc(slices.Clone(examinations), func(e examination) bool { return e.views&d.view == 0 })
	return slices.Concat(inParallel(wanted, func(e examination) []finding {
		own := *d
		e.run(&own, ctx)
		if deadline, ok := ctx.Deadline(); ctx.Err() != nil || ok && !time.Now().Before(deadline) { // sockets notice it first
			return nil
		}
		for i := range own.out {
			own.out[i].kind = cmp.Or(own.out[i].kind, e.kind)
		}
		return own.out
	})...)
}

// Doctor looks for what keeps names from resolving, and says how to repair it. Its error says how many findings are bad.
func (h *Host) Doctor(ctx context.Context, o Options) (findings []Finding, err error) {
	r, noRecord := h.loadRecord()
	if errors.Is(noRecord, errNotInstalled) {
		noRecord = cmp.Or(h.checkUnrecorded(), errNotInstalled)
	}
	d, err := h.newDoctor(o, asText, r, noRecord)
	if err != nil {
		return nil, err
	}
	d.list = h.dnsSockets(ctx, d.o.Address.Port(), d.o.Domain)
	all := d.examineAll(ctx)
	if ctx.Err() != nil {
		return nil, errors.New("interrupted")
	}
	var text strings.Builder
	n := 0
	for _, f := range all {
		fmt.Fprintf(&text, "[%s] %s\n", f.level, f.text)
		if f.level == fine {
			f.fix = ""
		}
		findings = append(findings, Finding{strings.ToLower(strings.TrimSpace(f.level)), f.text, f.fix})
		if f.fix != "" {
			fmt.Fprintf(&text, "       fix: %s\n", f.fix)
		}
		if f.level == bad {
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
