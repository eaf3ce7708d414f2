package install

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/tailscale"
	"berth/internal/host/resolvconf"
)

// The unattended repair of resolv.conf. It is the resolver's part of a plan and nothing else: it runs no test, since at boot
// there may be neither an agent nor a network, and it leaves Docker and the units as they are.

// ErrBehind means that the host's first server is a program on this host which has taken berth as its own upstream.
var ErrBehind = errors.New("may forward to berth, so berth stays behind it")

// Overwritten reports whether another program has written resolv.conf since the installation r, or since Adopt, and
// returns the file's settings.
func Overwritten(h *hostdns.Host, r *record.Record) (_ resolvconf.File, ok bool) {
	now, err := hostfile.Read(h.Path(hostdns.ResolvConfPath))
	conf, c := probe.ConfOf(h, now), r.Change(hostdns.ResolvConfPath)
	switch {
	case err != nil || r.Phase != record.PhaseInstalled || r.Mode == hostdns.Docker || linksToBerth(h, r, now):
		return conf, false
	case c.Path != "":
		if latest, ok := newDiverted(h, r, readDiverted(h, r.IsBerth)); ok && now.Same(c.After) {
			return probe.ConfOf(h, latest), true
		}
		return conf, !now.Same(c.After) || formerTargetChanged(h, r)
	case r.LeadsToBerth(conf):
		return conf, resolvedGotServers(h, r)
	}
	return conf, len(conf.Servers) > 0 && !generatedBy(r.Mode, conf)
}

// generatedBy reports whether the first comment names a mode's program, after which the mode is named.
func generatedBy(mode string, conf resolvconf.File) bool {
	return strings.Contains(strings.ToLower(conf.Comment), mode)
}

// formerTargetChanged reports whether resolv.conf was a link, as under ConnMan, whose target has got other servers.
func formerTargetChanged(h *hostdns.Host, r *record.Record) bool {
	c := r.Change(hostdns.ResolvConfPath)
	servers := slices.DeleteFunc(probe.ConfOf(h, c.Before).Servers, r.IsBerth)
	former := formerServers(resolvconf.Parse(c.After.Data))
	return c.Before.Kind == hostfile.Symlink && len(servers) > 0 && len(former) > 0 && !slices.Equal(servers, former)
}

// Adopt takes an overwritten resolv.conf as the host's own: its servers become the upstreams, it is what uninstall restores,
// and berth's lines go back in. The caller holds the lock of the record r.
func Adopt(ctx context.Context, h *hostdns.Host, r *record.Record) error {
	p, found, err := planAdoption(h, r)
	if err != nil {
		return err
	}
	isResolvConf := func(c record.Change) bool { return c.Path == hostdns.ResolvConfPath }
	next := *r // the changes of a former mode stay, since its program may get the file back, as when a VPN ends
	next.Mode, next.Changes = p.o.Mode, slices.Clone(r.Changes)
	if i := slices.IndexFunc(p.changes, isResolvConf); i >= 0 {
		next.Changes = merged(next.Changes, p.changes[i:i+1])
	} else {
		next.Changes = slices.DeleteFunc(next.Changes, isResolvConf)
	}
	if next.Mode != r.Mode && next.Mode != hostdns.ResolvConfFile { // another manager has to be configured
		return p.amend(ctx, next)
	}
	if !reflect.DeepEqual(&next, r) { // a renewed lease changes nothing
		if err := record.Save(h, &next); err != nil {
			return err
		}
	}
	if err := p.followUpstreams(ctx); err != nil {
		return err
	}
	if c := next.Change(hostdns.ResolvConfPath); c.Path != "" {
		if swapped, err := c.After.Swap(h.Path(c.Path), found); err != nil || !swapped {
			return err // the writer's next version gets a repair of its own
		}
	}
	p.upstreams = hostfile.Entry{}
	p.changes = slices.DeleteFunc(p.changes, func(c record.Change) bool { return c.Path == "" || next.Wrote(c.Path) })
	if len(p.changes) > 0 && next.Mode == hostdns.ResolvConfFile { // the hook for a DHCP client that has come after berth
		if err = p.amend(ctx, next); err == nil {
			return nil // it has told Tailscale
		}
		h.ReportStep(hostdns.Warn, "%v", err) // resolv.conf is repaired all the same
	}
	return tailscale.Reload(ctx, h)
}

// planAdoption also returns the resolv.conf on which the plan is based.
func planAdoption(h *hostdns.Host, r *record.Record) (_ *plan, found hostfile.Entry, err error) {
	now, err := probe.Look(h)
	if err != nil {
		return nil, found, err
	}
	f, err := beneath(h, r, &facts{Facts: *now})
	if err != nil {
		return nil, found, err
	}
	o := Options{Mode: writersMode(r, now), unit: new(probe.AgentUnit)} // only an installation with units has a watcher
	o.inherit(h, r, f)
	if err := o.Fill(h.DNSPort()); err != nil {
		return nil, found, err
	}
	o.chooseServers(h, f)
	p := &plan{h: h, o: o, f: f}
	err = errors.Join(p.keepTLS(), p.resolver())
	return p, now.Entry, err
}

// writersMode is the mode for the program that has written resolv.conf last.
func writersMode(r *record.Record, now *probe.Facts) string {
	switch {
	case r.Mode == hostdns.NetworkManager && now.Owner == hostdns.ResolvConfFile: // NetworkManager still leaves the file alone
		return r.Mode
	case now.Owner == r.Mode && !r.Wrote(hostdns.ResolvConfPath) && !r.LeadsToBerth(now.Conf):
		return hostdns.ResolvConfFile // somebody has written through the owner's link
	}
	return now.Owner
}

// followUpstreams saves new upstreams. The agent notices a new content, but chooses its file only at a reload.
func (p *plan) followUpstreams(ctx context.Context) error {
	if !p.newUpstreams() {
		return nil
	}
	existed := p.h.Exists(hostdns.UpstreamsFile)
	if err := record.SaveUpstreams(p.h, p.upstreams); err != nil {
		return fmt.Errorf("save upstreams: %w", err)
	}
	if p.h.Exists(hostdns.UpstreamsFile) != existed || p.o.Mode != p.f.old.Mode {
		tellAgent(ctx, p.h, p.h.DNSPort())
	}
	return nil
}

// checkNotBehind refuses to go in front of a resolver on this host that has replaced berth's resolv.conf. VPN clients take
// the servers of the file that they replace, so the two would forward to each other. One that denies berth's names has not.
func (p *plan) checkNotBehind() error {
	h, servers := p.h, p.f.Conf.Servers
	if p.f.old == nil || p.f.old.Mode == hostdns.Docker || p.f.sameServers || len(servers) == 0 ||
		!h.MayHaveAddr(servers[0]) || slices.Contains(record.SavedUpstreams(h).Servers, servers[0]) {
		return nil
	}
	a, err := probe.Ask(context.Background(), "udp", netip.AddrPortFrom(servers[0], h.DNSPort()), hostdns.LocalName(p.o.Domain))
	if err == nil && !a.Found() && a.RCode != dnsmessage.RCodeServerFailure {
		return nil
	}
	return fmt.Errorf("%s names %s, a resolver on this host that %w; if it has upstreams of its own, run `berth host uninstall` first",
		hostdns.ResolvConfPath, servers[0], ErrBehind)
}
