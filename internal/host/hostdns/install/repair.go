package install

import (
	"cmp"
	"errors"
	"io/fs"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
)

// An installation over an earlier one is planned like a first one, for the host as it would be without berth. It is applied
// without an uninstall in between, so that no lookup fails.

// inherit takes what the user has left open from an earlier installation.
func (o *Options) inherit(h *hostdns.Host, r *record.Record, f *facts) {
	old := r.Choices
	if old == nil {
		old = guessChoices(h, r, f)
	}
	if cmp.Or(o.Mode, hostdns.Auto) == hostdns.Auto {
		o.Mode = modeNow(r, f)
	}
	if at, err := netip.ParseAddrPort(r.Address); err == nil && !o.Address.IsValid() {
		if o.Address = at; o.Mode != hostdns.Resolved { // no other mode has room for a port
			o.Address = netip.AddrPortFrom(at.Addr(), 0)
		}
	}
	o.Domain, o.TestName = cmp.Or(o.Domain, r.Domain), cmp.Or(o.TestName, r.TestName)
	o.Search, o.Bridge = cmp.Or(o.Search, old.Search), cmp.Or(o.Bridge, old.Bridge)
	o.Link = o.Link || !o.NoLink && o.Mode == hostdns.Resolved && r.Wrote(hostdns.LinkUnit)
	if !o.Fallback && !o.Alone {
		o.Fallback, o.Alone = old.Fallback, old.Alone
	}
	if !o.Docker && !o.NoDocker {
		o.NoDocker = old.NoDocker
	}
}

// modeNow is the record's mode, unless another program has taken resolv.conf over.
func modeNow(r *record.Record, f *facts) string {
	if r.Mode == hostdns.Docker || r.LeadsToBerth(f.Conf) || r.Mode == hostdns.NetworkManager && f.Owner == hostdns.ResolvConfFile {
		return r.Mode
	}
	return f.Owner
}

// guessChoices reads them from what a release up to 0.3.0 has written. Its --fallback was the default, and so no choice.
func guessChoices(h *hostdns.Host, r *record.Record, f *facts) *record.Choices {
	var text string
	for _, c := range r.Changes {
		text += string(c.After.Data) + c.Stdin
	}
	own := func(domain string) bool { return len(hostdns.WithoutOwn([]string{domain}, r.Domain)) == 0 }
	written := resolvconf.Parse(r.Change(hostdns.ResolvConfPath).After.Data)
	c := &record.Choices{Search: hostdns.First}
	switch {
	case r.Mode == hostdns.Docker:
	case !strings.Contains(text, hostdns.SearchDomain(r.Domain)) && !strings.Contains(text, hostdns.FormerSearchDomain(r.Domain)):
		c.Search = hostdns.None
	case strings.Contains(text, hostdns.SearchLastComment), strings.Contains(text, "search_domains_append=\"$"),
		slices.IndexFunc(written.Search, own) > 0:
		c.Search = hostdns.Last
	}
	c.Alone = len(written.Servers) == 1 && len(probe.ConfOf(h, r.Change(hostdns.ResolvConfPath).Before).Servers) > 0 ||
		r.Mode == hostdns.ResolvConf && !r.Wrote(hostdns.ResolvconfDefaults) && !strings.Contains(text, hostdns.OpenresolvKeepsServers)
	var ip netip.Addr
	if servers := record.InstalledDockerServers(h, r); len(servers) == 1 {
		ip, _ = netip.ParseAddr(servers[0])
	}
	c.NoDocker = f.Docker0.IsValid() && !r.Wrote(hostdns.DaemonJSON) && !h.MayHaveAddr(ip)
	if ip != f.Docker0 && h.MayHaveAddr(ip) {
		c.Bridge = ip
	}
	return c
}

// retired are the changes of the earlier installation that the plan lacks.
func (p *plan) retired() *record.Record {
	out := new(record.Record)
	if old := p.f.old; old != nil {
		*out = *old
		out.Changes = without(old.Changes, p.changes)
	}
	return out
}

// without returns those of list for whose file or inverse command others has no change.
func without(list, others []record.Change) []record.Change {
	return slices.DeleteFunc(slices.Clone(list), func(c record.Change) bool {
		return c.Path == "" && len(c.Undo()) == 0 ||
			slices.ContainsFunc(others, func(o record.Change) bool { return o.Path == c.Path && o.Step == c.Step })
	})
}

// pending reports whether a file is not yet as a change wants it.
func pending(h *hostdns.Host, c record.Change) bool {
	now, err := hostfile.Read(h.Path(c.Path))
	return c.Path != "" && !c.Spared && (err != nil || !now.Same(c.After))
}

func anyPending(h *hostdns.Host, changes []record.Change) bool {
	return slices.ContainsFunc(changes, func(c record.Change) bool { return pending(h, c) })
}

// inPlace reports whether the earlier installation is what the plan would make, and all of it works.
func (p *plan) inPlace() bool {
	h, old := p.h, p.f.old
	_, err := record.Read(h.Path(hostdns.RecordFile))
	intact := err == nil || errors.Is(err, fs.ErrPermission) // else old is its copy
	return old != nil && intact && old.Phase == record.PhaseInstalled && old.Mode == p.o.Mode && p.f.connected &&
		len(p.retired().Changes) == 0 && !anyPending(h, p.changes) && !p.newUpstreams() &&
		len(record.Differences(h, old)) == 0 && (old.Choices == nil || *old.Choices == p.o.asked) &&
		(!p.o.Link || slices.Contains(h.Addresses(), hostdns.Address{Interface: hostdns.LinkName, Addr: hostdns.LinkAddr})) &&
		(p.o.unit == nil || h.HasOwnAddr() && record.StandbyRuns(h, old) && h.Exists(hostdns.WatchDir))
}

// newUpstreams reports whether the plan replaces those of an earlier installation.
func (p *plan) newUpstreams() bool {
	return p.f.old != nil && p.upstreams.Kind != "" && pending(p.h, record.Change{Path: hostdns.UpstreamsFile, After: p.upstreams})
}
