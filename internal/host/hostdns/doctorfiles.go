package hostdns

import (
	"bytes"
	"errors"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/internal/problems"
	"berth/internal/text/textfile"
)

// The examinations of the host's files.

func (d *doctor) record() {
	r := d.r
	switch {
	case errors.Is(d.noRecord, errNotInstalled):
		d.note("berth host install", "%v", errNotInstalled)
		return
	case errors.Is(d.noRecord, errRecordUnreadable):
		d.note("sudo berth host doctor", "%v", errRecordUnreadable)
		return
	case r == nil:
		d.add(bad, seeMessage, "%v", d.noRecord)
		return
	case r.Phase == phaseApplying:
		d.add(bad, reinstall+"; or berth host uninstall", "an installation of mode %s did not finish", r.Mode)
	case r.Phase == phaseWaiting && d.h.now().After(r.ConfirmBy):
		d.add(bad, "berth host uninstall", "an installation was not confirmed in time and not undone: its process was killed")
	default:
		d.add(fine, "", "installed in mode %s, berth at %s", r.Mode, r.Address)
	}
	if text := d.h.outdatedDropIn(r); text != "" {
		d.add(warn, reinstall, "%s", text)
	}
	for _, text := range d.h.differences(r) {
		if strings.HasPrefix(text, resolvConf) {
			d.addChanged(bad, text+": "+d.f.why)
		} else {
			d.add(bad, reinstall, "%s", text)
		}
	}
}

// addChanged reports a change of resolv.conf. If it has displaced berth, it belongs to that problem.
func (d *doctor) addChanged(level, text string) {
	f := finding{level: level, text: text, fix: d.reinstallForOwner()}
	if servers := d.f.stub.servers; len(servers) == 0 || servers[0] != d.o.Address.Addr() {
		f.kind = problems.KindHostDNS
	}
	d.out = append(d.out, f)
}

// reinstallForOwner is the command that repairs resolv.conf, which another program may write by now.
func (d *doctor) reinstallForOwner() string {
	if d.r == nil || d.r.Mode == d.f.owner || d.f.owner == ResolvConfFile {
		return reinstall
	}
	return reinstall + " --mode " + d.f.owner
}

func (d *doctor) nameservers() {
	if d.isBlind() {
		return
	}
	s, at := d.f.stub, d.o.Address.Addr()
	if len(s.servers) > 1 && d.r != nil && d.r.changes(standbyUnit) { // berth a second time
		s.servers = slices.DeleteFunc(slices.Clone(s.servers), func(ip netip.Addr) bool { return ip == OwnAddr && ip != at })
	}
	i := slices.Index(s.servers, at)
	switch {
	case len(s.servers) > 0 && s.servers[0] == stubListener:
		d.add(fine, "", "%s asks systemd-resolved", resolvConf)
	case i > 0:
		d.add(bad, d.reinstallForOwner(), "glibc asks %s before berth (%s), as %s says", s.servers[0], at, resolvConf)
	case i < 0 && d.r != nil && d.r.Mode != Docker:
		d.add(bad, d.reinstallForOwner(), "%s does not name berth (%s)", resolvConf, at)
	case i == 0 && len(s.servers) > 1 && d.h.musl():
		d.note(reinstall+" --no-fallback", "musl asks all %d servers at once and believes the first answer", len(s.servers))
	case i == 0 && len(s.servers) > 1:
		d.add(fine, "", "%s asks berth, and %s while no agent runs", resolvConf, joinAddrs(s.servers[1:]))
	case i == 0:
		d.add(fine, "", "%s asks only berth", resolvConf)
	}
	if _, ok := s.option("rotate"); ok && i >= 0 && len(s.servers) > 1 {
		d.add(bad, "take rotate out of the options in "+resolvConf, "option rotate sends questions past berth")
	}
}

const restartProjects = ", then restart the containers of Compose projects (`docker compose restart`)"

// installedSearch examines the search domain in the record, and searchList the one in force.
func (d *doctor) installedSearch() {
	if err := d.h.OutdatedSearch(); err != nil {
		d.add(warn, reinstall+restartProjects, "%v", err)
	}
}

func (d *doctor) searchList() {
	s, own, former := d.f.stub, searchDomain(d.o.Domain), formerSearchDomain(d.o.Domain)
	switch {
	case d.h.OutdatedSearch() != nil:
	case slices.Contains(s.search, former):
		d.add(warn, "search "+own+" instead"+restartProjects,
			"search has %s: a Compose project's own names can lead to other applications", former)
	case slices.Contains(s.servers, d.o.Address.Addr()) && !slices.Contains(s.search, own):
		d.note(reinstall+" --search first, or rely on short names of berth itself",
			"search has no %s: programs that use a search list find services only by berth's short names", own)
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
			d.add(bad, "add dns to that line", "hosts: in /etc/nsswitch.conf has no dns: programs do not ask any server")
		case resolve >= 0 && (dns < 0 || resolve < dns) && d.r != nil && d.r.Mode == ResolvConfFile:
			d.add(bad, reinstall+" --mode resolved", "/etc/nsswitch.conf asks systemd-resolved before %s is looked at", resolvConf)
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
