package install

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
)

// facts describe the host as it would be without berth.
type facts struct {
	probe.Facts
	old         *record.Record // nil: berth is not installed
	connected   bool           // the host's queries reach berth
	sameServers bool           // nobody has named other servers since
	diverted    []divertedFile
}

// withoutInstallation returns a file as it would be without the installation r, which may be nil: with what others have changed since.
func withoutInstallation(h *hostdns.Host, r *record.Record, name string) (hostfile.Entry, error) {
	now, err := hostfile.Read(h.Path(name))
	c := r.Change(name)
	switch {
	case err != nil || c.Path == "":
		return now, err
	case now.Same(c.After), now.Same(c.Before), now.Kind == hostfile.Absent && name == hostdns.ResolvConfPath:
		return c.Before, nil
	case name == hostdns.ResolvConfPath && linksToBerth(h, r, now):
		return c.Before, nil
	case now.Kind != hostfile.Plain:
	case len(c.Pointers) > 0:
		if data, _, err := hostfile.Revert(now.Data, c.Pointers); err == nil { // the plan reports a broken file
			now.Data = data
		}
	case name == hostdns.ResolvConfPath:
		if s := resolvconf.Parse(now.Data); r.LeadsToBerth(s) || bytes.Contains(now.Data, []byte(strings.TrimSuffix(hostdns.Marker, "."))) {
			now.Data = withoutBerth(h, r, s).Text()
		} else if len(s.Servers) == 0 { // as between two leases
			return c.Before, nil
		}
	case slices.Contains(extendedFiles, name):
		now.Data = bytes.Replace(now.Data, c.Appended(), nil, 1)
	default:
		return c.Before, nil // the whole file is berth's
	}
	return now, nil
}

// linksToBerth reports whether resolv.conf is a link to a file that names berth, and that no program would write anew after
// an uninstall. Restoring that link would leave the host without DNS.
func linksToBerth(h *hostdns.Host, r *record.Record, now hostfile.Entry) bool {
	conf := probe.ConfOf(h, now)
	return now.Kind == hostfile.Symlink && slices.IndexFunc(conf.Servers, r.IsBerth) == 0 &&
		!generatedBy(hostdns.Resolved, conf) && !generatedBy(hostdns.ResolvConf, conf)
}

// withoutBerth takes berth's settings out of a resolv.conf that somebody has edited, and puts back those that they replaced.
func withoutBerth(h *hostdns.Host, r *record.Record, edited resolvconf.File) resolvconf.File {
	c := r.Change(hostdns.ResolvConfPath)
	written, before := resolvconf.Parse(c.After.Data), probe.ConfOf(h, c.Before)
	s := edited
	s.Search, s.Comments = hostdns.WithoutOwn(s.Search, r.Domain), othersComments(s)
	if slices.Equal(s.Options, written.Options) {
		s.Options = before.Options
	} else {
		s.Options = slices.DeleteFunc(slices.Clone(s.Options), func(option string) bool {
			return slices.Contains(written.Options, option) && !slices.Contains(before.Options, option)
		})
	}
	s.Servers = slices.DeleteFunc(slices.Clone(s.Servers), r.IsBerth)
	switch {
	case putBack(r, edited):
		s.Servers = formerServers(edited)
	case !corrected(r, edited):
		s.Servers = before.Servers
	case r.LeadsToBerth(edited): // the editor has seen neither the upstreams, nor any reason to name those that work
		hidden := slices.DeleteFunc(record.SavedUpstreams(h).Servers, func(ip netip.Addr) bool {
			return slices.Contains(written.Servers, ip) || slices.Contains(s.Servers, ip)
		})
		responds := func(ip netip.Addr) bool { return probe.Responds(h, ip) }
		alive := slices.DeleteFunc(slices.Clone(hidden), func(ip netip.Addr) bool { return !responds(ip) })
		if len(hidden) > 0 && (len(alive) > 0 || slices.ContainsFunc(s.Servers, responds)) { // else the network is down
			hidden = alive
		}
		s.Servers = slices.Insert(s.Servers, max(0, slices.IndexFunc(edited.Servers, r.IsBerth)), hidden...) // in berth's place
	}
	return s
}

// putBack reports whether a resolv.conf is an earlier one of berth's, which had other upstreams.
func putBack(r *record.Record, now resolvconf.File) bool {
	former, written := formerServers(now), resolvconf.Parse(r.Change(hostdns.ResolvConfPath).After.Data)
	foreign := func(ip netip.Addr) bool { return !r.IsBerth(ip) && !slices.Contains(former, ip) }
	return len(former) > 0 && !slices.Equal(former, formerServers(written)) && !slices.ContainsFunc(now.Servers, foreign)
}

// corrected reports whether a resolv.conf has servers besides berth, and others than the installation wrote.
func corrected(r *record.Record, now resolvconf.File) bool {
	others := func(s resolvconf.File) []netip.Addr { return slices.DeleteFunc(slices.Clone(s.Servers), r.IsBerth) }
	return len(others(now)) > 0 && !slices.Equal(others(now), others(resolvconf.Parse(r.Change(hostdns.ResolvConfPath).After.Data)))
}

// beneath returns the facts as they would be without the installation r.
func beneath(h *hostdns.Host, r *record.Record, now *facts) (*facts, error) {
	f := *now
	f.old, f.connected = r, r.Mode == hostdns.Docker || r.LeadsToBerth(now.Conf)
	var err error
	if f.Entry, err = withoutInstallation(h, r, hostdns.ResolvConfPath); err != nil {
		return nil, err
	}
	f.diverted = readDiverted(h, r.IsBerth)
	latest, isNew := newDiverted(h, r, f.diverted)
	if isNew = isNew && now.Entry.Same(r.Change(hostdns.ResolvConfPath).After); isNew {
		f.Entry = latest
	}
	f.Conf = probe.ConfOf(h, f.Entry)
	f.Conf.Servers = slices.DeleteFunc(f.Conf.Servers, func(ip netip.Addr) bool { return r.Mode != hostdns.Docker && r.IsBerth(ip) })
	newServers := isNew || corrected(r, now.Conf) || putBack(r, now.Conf) || formerTargetChanged(h, r)
	f.sameServers = r.Wrote(hostdns.ResolvConfPath) && !newServers || r.Mode == hostdns.ResolvConf && f.connected
	return &f, nil
}
