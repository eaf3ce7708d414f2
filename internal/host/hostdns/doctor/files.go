package doctor

import (
	"bytes"
	"errors"
	"net/netip"
	"os"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/tailscale"
	"berth/internal/problems"
	"berth/internal/text/textfile"
)

// The examinations of the host's files.

func (d *doctor) record() {
	r := d.r
	switch {
	case errors.Is(d.noRecord, hostdns.ErrNotInstalled):
		d.note("berth host install", "%v", hostdns.ErrNotInstalled)
		return
	case errors.Is(d.noRecord, record.ErrUnreadable):
		d.note("sudo berth host doctor", "%v", record.ErrUnreadable)
		return
	case r == nil:
		d.add(hostdns.Bad, seeMessage, "%v", d.noRecord)
		return
	case r.Phase == record.PhaseApplying:
		d.add(hostdns.Bad, reinstall+"; or berth host uninstall", "an installation of mode %s did not finish, or its removal did not", r.Mode)
		return
	case r.Phase == record.PhaseWaiting && d.h.Time().After(r.ConfirmBy):
		d.add(hostdns.Bad, "berth host uninstall", "an installation was not confirmed in time and not undone: its process was killed")
	case r.Phase == record.PhaseWaiting:
		d.note("berth host confirm", "the installation will be undone unless you confirm it")
	default:
		d.add(hostdns.Fine, "", "installed in mode %s, berth at %s", r.Mode, r.Address)
	}
	if text := outdatedDropIn(d.h, r); text != "" {
		d.add(hostdns.Warn, reinstall, "%s", text)
	}
	for _, text := range record.Differences(d.h, r) {
		if strings.HasPrefix(text, hostdns.ResolvConfPath) {
			d.addChanged(hostdns.Bad, text+": "+d.f.Why)
		} else {
			d.add(hostdns.Bad, reinstall, "%s", text)
		}
	}
}

// addChanged reports a change of resolv.conf. If it has displaced berth, it belongs to that problem.
func (d *doctor) addChanged(level, text string) {
	f := hostdns.Finding{Level: level, Text: text, Fix: d.reinstallForOwner()}
	if servers := d.f.Conf.Servers; len(servers) == 0 || servers[0] != d.o.Address.Addr() {
		f.Kind = problems.KindHostDNS
	}
	d.out = append(d.out, f)
}

// reinstallForOwner is the command that repairs resolv.conf, which another program may write by now.
func (d *doctor) reinstallForOwner() string {
	if d.r.Wrote(hostdns.WatchUnit) && d.h.Exists(hostdns.WatchDir) {
		if _, overwritten := install.Overwritten(d.h, d.r); overwritten {
			return "`journalctl -u " + hostdns.WatchName + "` says why the file was not repaired; correct that, then " + reinstall
		}
	}
	if d.r == nil || d.r.Mode == d.f.Owner || d.f.Owner == hostdns.ResolvConfFile {
		return reinstall
	}
	return reinstall + " --mode " + d.f.Owner
}

func (d *doctor) nameservers() {
	if d.isBlind() {
		return
	}
	s, at := d.f.Conf, d.o.Address.Addr()
	if len(s.Servers) > 1 && d.r != nil && d.r.Wrote(hostdns.StandbyUnit) { // berth a second time
		s.Servers = slices.DeleteFunc(slices.Clone(s.Servers), func(ip netip.Addr) bool { return ip == hostdns.OwnAddr && ip != at })
	}
	i := slices.Index(s.Servers, at)
	switch {
	case len(s.Servers) > 0 && s.Servers[0] == hostdns.StubListener:
		d.add(hostdns.Fine, "", "%s asks systemd-resolved", hostdns.ResolvConfPath)
	case i != 0 && slices.Contains(s.Servers, hostdns.TailscaleResolver) && tailscale.InFront(d.h): // through resolvconf
		d.add(hostdns.Fine, "", "%s asks Tailscale", hostdns.ResolvConfPath)
	case i > 0:
		d.add(hostdns.Bad, d.reinstallForOwner(), "glibc asks %s before berth (%s), as %s says", s.Servers[0], at, hostdns.ResolvConfPath)
	case i < 0 && d.r != nil && d.r.Mode != hostdns.Docker:
		d.add(hostdns.Bad, d.reinstallForOwner(), "%s does not name berth (%s)", hostdns.ResolvConfPath, at)
	case i == 0 && len(s.Servers) > 1 && probe.Musl(d.h):
		d.note(reinstall+" --no-fallback", "musl asks all %d servers at once and believes the first answer", len(s.Servers))
	case i == 0 && len(s.Servers) > 1:
		d.add(hostdns.Fine, "", "%s asks berth, and %s while no agent runs", hostdns.ResolvConfPath, probe.JoinAddrs(s.Servers[1:]))
	case i == 0:
		d.add(hostdns.Fine, "", "%s asks only berth", hostdns.ResolvConfPath)
	}
	if _, ok := s.Option("rotate"); ok && i >= 0 && len(s.Servers) > 1 {
		d.add(hostdns.Bad, "take rotate out of the options in "+hostdns.ResolvConfPath, "option rotate sends questions past berth")
	}
}

const restartProjects = ", then restart the containers of Compose projects (`docker compose restart`)"

// installedSearch examines the search domain in the record, and searchList the one in force.
func (d *doctor) installedSearch() {
	if err := record.OutdatedSearch(d.h); err != nil {
		d.add(hostdns.Warn, reinstall+restartProjects, "%v", err)
	}
}

func (d *doctor) searchList() {
	s, own, former := d.f.Conf, hostdns.SearchDomain(d.o.Domain), hostdns.FormerSearchDomain(d.o.Domain)
	switch {
	case record.OutdatedSearch(d.h) != nil:
	case slices.Contains(s.Search, former):
		d.add(hostdns.Warn, "search "+own+" instead"+restartProjects,
			"search has %s: a Compose project's own names can lead to other applications", former)
	case slices.Contains(s.Servers, d.o.Address.Addr()) && !slices.Contains(s.Search, own):
		d.note(reinstall+" --search first, or rely on short names of berth itself",
			"search has no %s: programs that use a search list find services only by berth's short names", own)
	}
}

func (d *doctor) nsswitch() {
	data, err := os.ReadFile(d.h.Path("/etc/nsswitch.conf"))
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
			d.add(hostdns.Bad, "add dns to that line", "hosts: in /etc/nsswitch.conf has no dns: programs do not ask any server")
		case resolve >= 0 && (dns < 0 || resolve < dns) && d.r != nil && d.r.Mode == hostdns.ResolvConfFile:
			d.add(hostdns.Bad, reinstall+" --mode resolved", "/etc/nsswitch.conf asks systemd-resolved before %s is looked at", hostdns.ResolvConfPath)
		default:
			d.add(hostdns.Fine, "", "/etc/nsswitch.conf: hosts: %s", strings.Join(f, " "))
		}
	}
}

// plainText warns of files that berth reads as they were meant, and libc does not.
func (d *doctor) plainText() {
	for _, name := range []string{hostdns.ResolvConfPath, "/etc/nsswitch.conf"} {
		data, _ := os.ReadFile(d.h.Follow(name)) // a missing file has nothing to repair
		if !bytes.Equal(data, textfile.Plain(data)) {
			d.add(hostdns.Warn, "save it as UTF-8 without a byte order mark, with LF and plain spaces",
				"%s has a byte order mark, CR line ends or no-break spaces: libc skips such lines", name)
		}
	}
}

func (d *doctor) watcher() {
	const risk = "nothing repairs " + hostdns.ResolvConfPath + " or berth's address after another program has changed them"
	switch {
	case !d.r.Wrote(hostdns.StandbyUnit): // there is no systemd, or the lack of a standby is the finding
	case !d.r.Wrote(hostdns.WatchUnit):
		d.note(reinstall, "the installation has no %s, so %s", hostdns.WatchName, risk)
	case !d.h.Exists(hostdns.WatchDir):
		d.add(hostdns.Warn, "systemctl restart "+hostdns.WatchName, "%s is not running, so %s", hostdns.WatchName, risk)
	default:
		d.add(hostdns.Fine, "", "%s repairs what other programs change", hostdns.WatchName)
	}
}
