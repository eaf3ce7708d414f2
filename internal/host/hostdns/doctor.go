package hostdns

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/internal/host/sockets"
	"berth/internal/text/textfile"
)

// finding is the result of one examination.
type finding struct {
	level string // ok, warn, FAIL
	text  string
	fix   string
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

const reinstall = "berth host uninstall, then berth host install"

// doctor collects findings.
type doctor struct {
	h        *Host
	o        Options
	f        *facts
	r        *record
	noRecord error // why r is nil
	list     []sockets.Socket
	out      []finding
}

func (d *doctor) add(level, fix, format string, args ...any) {
	d.out = append(d.out, finding{level, fmt.Sprintf(format, args...), fix})
}

// Doctor looks for what keeps names from resolving, and says how to repair it. Its error says how many findings are bad.
func (h *Host) Doctor(ctx context.Context, o Options) (findings []Finding, err error) {
	named := o.TestName != ""
	if err := o.fill(h.port()); err != nil {
		return nil, err
	}
	d := &doctor{h: h, o: o}
	if d.f, err = h.look(); err != nil {
		return nil, err
	}
	if d.r, d.noRecord = h.loadRecord(); errors.Is(d.noRecord, errNotInstalled) {
		d.noRecord = cmp.Or(h.checkUnrecorded(), errNotInstalled)
	}
	if d.r != nil {
		if ap, err := netip.ParseAddrPort(d.r.Address); err == nil {
			d.o.Address, d.o.Domain = ap, d.r.Domain
		}
		if !named && d.r.TestName != "" {
			d.o.TestName = d.r.TestName
		}
	}
	d.list = h.dnsSockets(ctx, d.o.Address.Port(), d.o.Domain)
	d.record()
	d.listener(ctx)
	d.installable(ctx)
	d.resolvConf()
	d.link()
	d.hostLookup(ctx)
	d.nsswitch()
	d.plainText()
	d.upstreams(ctx)
	d.dnsOverTLS(ctx)
	d.docker(ctx)
	if ctx.Err() != nil {
		return nil, errors.New("interrupted")
	}
	n := 0
	for _, f := range d.out {
		fmt.Fprintf(h.Out, "[%s] %s\n", f.level, f.text)
		if f.level == fine {
			f.fix = ""
		}
		findings = append(findings, Finding{strings.ToLower(strings.TrimSpace(f.level)), f.text, f.fix})
		if f.fix != "" {
			fmt.Fprintf(h.Out, "       fix: %s\n", f.fix)
		}
		if f.level == bad {
			n++
		}
	}
	if n > 0 {
		return findings, fmt.Errorf("%d of %d findings are bad", n, len(d.out))
	}
	return findings, nil
}

func (d *doctor) record() {
	r := d.r
	switch {
	case errors.Is(d.noRecord, errNotInstalled):
		d.add(warn, "berth host install", "%v", errNotInstalled)
		return
	case errors.Is(d.noRecord, errRecordUnreadable):
		d.add(warn, "sudo berth host doctor", "%v", errRecordUnreadable)
		return
	case r == nil:
		d.add(bad, "see the message", "%v", d.noRecord)
		return
	case r.Phase == phaseApplying:
		d.add(bad, "berth host uninstall", "an installation of mode %s did not finish", r.Mode)
	case r.Phase == phaseWaiting && d.h.now().After(r.ConfirmBy):
		d.add(bad, "berth host uninstall", "an installation was not confirmed in time and not undone: its process was killed")
	default:
		d.add(fine, "", "installed in mode %s, berth at %s", r.Mode, r.Address)
	}
	if text := d.h.outdatedDropIn(r); text != "" {
		d.add(warn, reinstall, "%s", text)
	}
	for _, text := range d.h.differences(r) {
		fix := reinstall
		if strings.HasPrefix(text, resolvConf) && d.f.owner != r.Mode {
			fix += " --mode " + d.f.owner
		}
		d.add(bad, fix, "%s: %s", text, d.f.why)
	}
}

func (d *doctor) listener(ctx context.Context) {
	at := d.o.Address
	if s, ok := d.h.foreign(d.list, at); ok {
		d.add(bad, "stop it, or give berth another address (addresses.dns, --address)", "%s is held by %s, not by berth", at, ownersOf(s))
		return
	}
	why := d.h.whySilent(ctx)
	if err := d.h.checkListener(ctx, at, d.o); err != nil {
		fix := "start the agent: berth agent"
		if why != "" {
			fix = "see the message"
		}
		d.add(bad, fix, "%v", err)
		return
	}
	if why != "" { // at other addresses
		d.add(warn, "", "%s", why)
	}
	external := d.r != nil && d.r.TestName == d.o.TestName || d.r == nil && d.h.externalNow(ctx, d.o.TestName)
	for _, p := range selfTest(ctx, at, d.o, external) {
		d.add(p.level(), "see the agent's log and `berth resolve`", "berth at %s, %s: %s", at, p.name, p.detail)
	}
}

// installable says why Install would refuse. Both ask the same plan, so that the doctor is not content with such a host.
func (d *doctor) installable(ctx context.Context) {
	if !errors.Is(d.noRecord, errNotInstalled) || slices.ContainsFunc(d.out, finding.isBad) {
		return
	}
	h, o := *d.h, d.o
	h.Out, o.Mode = io.Discard, d.f.owner
	o.choose(&h, d.f)
	p, err := h.plan(o, d.f)
	if err == nil {
		_, err = p.preflight(ctx)
	}
	if err != nil {
		d.add(bad, "see the message", "berth host install would refuse: %v", err)
	}
}

func (d *doctor) resolvConf() {
	s, at := d.f.stub, d.o.Address.Addr()
	viaResolved := len(s.servers) > 0 && s.servers[0] == stubListener
	i := slices.Index(s.servers, at)
	switch {
	case viaResolved:
		d.add(fine, "", "%s asks systemd-resolved", resolvConf)
	case i > 0:
		d.add(bad, "put nameserver "+at.String()+" first, or use berth host install", "glibc asks %s before berth", s.servers[0])
	case i < 0 && d.r != nil && d.r.Mode != Docker:
		d.add(bad, "berth host uninstall, then berth host install", "%s does not name berth (%s)", resolvConf, at)
	case i == 0 && len(s.servers) > 1 && d.h.musl():
		d.add(warn, "install with --no-fallback", "musl asks all %d servers at once and believes the first answer", len(s.servers))
	case i == 0 && len(s.servers) > 1:
		d.add(fine, "", "%s asks berth, and %s while no agent runs", resolvConf, joinAddrs(s.servers[1:]))
	case i == 0:
		d.add(fine, "", "%s asks only berth", resolvConf)
	}
	if _, ok := s.option("rotate"); ok && len(s.servers) > 1 {
		d.add(bad, "take rotate out of the options", "option rotate sends questions past berth")
	}
	if former := formerSearchDomain(d.o.Domain); slices.Contains(s.search, former) {
		fix := "search " + searchDomain(d.o.Domain) + " instead"
		if d.r != nil && d.r.withSearchDomain() != nil {
			fix = "berth host install"
		}
		d.add(warn, fix+", then restart the containers of Compose projects",
			"search has %s: a Compose project's own names can lead to other applications", former)
	} else if own := searchDomain(d.o.Domain); i >= 0 && !slices.Contains(s.search, own) {
		d.add(warn, "install with --search first, or rely on short names of berth itself", "search has no %s: programs that use a search list find services only by berth's short names", own)
	}
}

// hostLookup resolves a catalog name as programs do: correct files do not prove that.
func (d *doctor) hostLookup(ctx context.Context) {
	if d.r == nil || d.r.Mode == Docker {
		return
	}
	name := localName(d.o.Domain)
	if addrs, err := d.h.lookup(ctx, name); err != nil {
		d.add(bad, "correct the other findings; or "+reinstall, "getaddrinfo %s: %v", name, err)
	} else {
		d.add(fine, "", "getaddrinfo %s: %s", name, addrs)
	}
}

func (d *doctor) nsswitch() {
	data, err := os.ReadFile(d.h.path("/etc/nsswitch.conf"))
	if err != nil {
		return // musl has none
	}
	for line := range strings.Lines(string(textfile.Plain(data))) {
		text, ok := strings.CutPrefix(strings.TrimSpace(line), "hosts:")
		if !ok {
			continue
		}
		f := strings.Fields(text)
		resolve, dns := slices.Index(f, "resolve"), slices.Index(f, "dns")
		switch {
		case resolve < 0 && dns < 0:
			d.add(bad, "add dns to the line", "hosts: in /etc/nsswitch.conf has no dns: programs do not ask any server")
		case resolve >= 0 && (dns < 0 || resolve < dns) && d.r != nil && d.r.Mode == ResolvConfFile:
			d.add(bad, "berth host uninstall, then berth host install --mode resolved", "/etc/nsswitch.conf asks systemd-resolved before %s is looked at", resolvConf)
		default:
			d.add(fine, "", "/etc/nsswitch.conf: hosts: %s", strings.Join(f, " "))
		}
	}
}

// plainText warns of files that berth reads as they were meant, and libc does not.
func (d *doctor) plainText() {
	for _, name := range []string{resolvConf, "/etc/nsswitch.conf"} {
		data, _ := os.ReadFile(d.h.follow(name)) // a missing file has nothing to repair
		if !bytes.Equal(data, textfile.Plain(data)) {
			d.add(warn, "save it as UTF-8 without a byte order mark, with LF and plain spaces",
				"%s has a byte order mark, CR line ends or no-break spaces: libc skips such lines", name)
		}
	}
}

func (d *doctor) upstreams(ctx context.Context) {
	if configured := d.h.recursors(ctx); configured != "" {
		d.add(fine, "", "upstreams from the agent's configuration: %s", configured)
		return
	}
	file, servers, self := d.h.upstreamsNow(d.f, d.list)
	switch {
	case file == resolvConf && errors.Is(d.noRecord, errRecordUnreadable): // and so are the upstreams
	case len(servers) == 0 && len(self) > 0:
		d.add(bad, "name upstreams with recursors, or put them into "+file, "berth's upstreams in %s are only berth itself", file)
	case len(servers) == 0:
		d.add(warn, "name upstreams with recursors", "%s names no upstream", file)
	case slices.Contains(servers, stubListener) && d.r != nil && d.r.changes(resolvedDropIn):
		d.add(bad, "let berth read "+resolvedReal+" (dns_config.resolv_conf)", "berth asks 127.0.0.53, and systemd-resolved asks berth: a loop")
	default:
		d.add(fine, "", "upstreams from %s: %s", file, joinAddrs(servers))
	}
}

func (d *doctor) docker(ctx context.Context) {
	if !d.h.exists("/etc/docker") && !d.f.docker0.IsValid() {
		return
	}
	if _, err := os.ReadFile(d.h.path(daemonJSON)); errors.Is(err, fs.ErrPermission) {
		d.add(warn, "sudo berth host doctor", "no container was examined: %v", err)
		return
	}
	servers, options, err := d.h.dockerServers()
	if err != nil {
		d.add(bad, "repair the file, dockerd will not start with it", "%s: %v", daemonJSON, err)
		return
	}
	berth := func(text string) bool {
		ip, err := netip.ParseAddr(text)
		return err == nil && d.h.berthAt(d.list, ip)
	}
	switch n := len(servers); {
	case n == 0:
		fix := reinstall + " --docker"
		if d.r == nil {
			fix = "berth host install"
		}
		d.add(warn, fix, "containers do not ask berth on the default bridge: %s has no dns", daemonJSON)
	case !slices.ContainsFunc(servers, berth):
		d.add(warn, "let berth listen there (addresses.dns)", "containers ask %s, where berth does not answer", strings.Join(servers, ", "))
	case n > 1:
		d.add(warn, "leave only berth's address in dns of "+daemonJSON, "containers ask %s: musl asks all at once, and a \"no such name\" may win", strings.Join(servers, ", "))
	default:
		d.engineRestarted(servers[0])
	}
	if at, ok := d.h.containerDNS(); ok && berth(servers[0]) {
		d.out = append(d.out, d.h.examineBridges(ctx, at, d.o.Domain).all()...)
	}
	d.containers(ctx, slices.ContainsFunc(servers, berth))
	for _, o := range options {
		if strings.HasPrefix(o, "ndots:") && o != "ndots:0" {
			d.add(warn, "take it out of dns-opts",
				"dns-opts %s lets a catalog service shadow a container of the same name outside Compose projects", o)
		}
	}
}
