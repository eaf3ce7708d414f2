package doctor

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/resolvconf"
	plaintext "berth/internal/text/plain"
)

// The examinations of the servers to which berth forwards.

// movedUpstreams finds the servers that somebody has written into resolv.conf or resolved.conf, where the agent does not read them.
// Those that install wrote there do not count: DHCP may have replaced them as upstreams since.
func (d *doctor) movedUpstreams(ctx context.Context) {
	if moved := d.moved(); len(moved) > 0 && probe.Recursors(ctx, d.h) == "" {
		text := " names " + probe.JoinAddrs(moved) + ", which is not among berth's upstreams"
		if d.r.Wrote(hostdns.ResolvedDropIn) {
			d.add(hostdns.Warn, reinstall, "DNS= of systemd-resolved%s", text)
		} else {
			d.addChanged(hostdns.Warn, hostdns.ResolvConfPath+text)
		}
	}
}

func (d *doctor) moved() []netip.Addr {
	if d.r == nil || d.isBlind() {
		return nil
	}
	var named []netip.Addr
	if d.r.Wrote(hostdns.ResolvedDropIn) { // which overrides the global servers
		named = probe.GlobalUpstreams(d.h, resolvconf.File{}).Servers
	} else if d.r.Wrote(hostdns.ResolvConfPath) {
		named = slices.Clone(d.f.Conf.Servers)
	}
	known := slices.Concat(resolvconf.Parse(d.r.Change(hostdns.ResolvConfPath).After.Data).Servers, record.SavedUpstreams(d.h).Servers)
	return slices.DeleteFunc(named, func(ip netip.Addr) bool {
		return ip == hostdns.StubListener || d.r.IsBerth(ip) || slices.Contains(known, ip)
	})
}

func (d *doctor) upstreamsFix(ctx context.Context) string {
	switch {
	case probe.Recursors(ctx, d.h) != "":
		return "repair those servers or the way to them; or correct recursors in the agent's configuration, and run berth reload"
	case len(d.moved()) > 0:
		return reinstall
	case d.r != nil && d.r.Mode == hostdns.ResolvConfFile:
		return "repair the upstreams or the way to them; if they have moved, name the new ones in " + hostdns.ResolvConfPath +
			" and run `" + reinstall + "`"
	}
	return "repair the upstreams or the way to them; if they have moved, correct this host's network settings"
}

func (d *doctor) upstreams(ctx context.Context) {
	if configured := probe.Recursors(ctx, d.h); configured != "" {
		d.add(hostdns.Fine, "", "upstreams from the agent's configuration: %s", configured)
		d.probeUpstreams(ctx, strings.Split(configured, ", "))
		return
	}
	file, servers, self := record.UpstreamsNow(d.h, d.f, d.list)
	switch {
	case file == hostdns.ResolvConfPath && errors.Is(d.noRecord, record.ErrUnreadable): // and so are the upstreams
	case len(servers) == 0 && len(self) > 0:
		d.add(hostdns.Bad, "name upstreams with recursors, or put them into "+file, "berth's upstreams in %s are only berth itself", file)
	case len(servers) == 0: // a fault only if outside names have resolved, and then the self-test fails
		d.note("name upstreams with recursors", "%s names no upstream", file)
	case slices.Contains(servers, hostdns.StubListener) && d.r != nil && d.r.Wrote(hostdns.ResolvedDropIn):
		d.add(hostdns.Bad, "let berth read "+hostdns.ResolvedReal+" (dns_config.resolv_conf)",
			"berth asks 127.0.0.53, and systemd-resolved asks berth: a loop")
	default:
		d.add(hostdns.Fine, "", "upstreams from %s: %s", file, probe.JoinAddrs(servers))
		d.probeUpstreams(ctx, plaintext.Each(servers, netip.Addr.String))
	}
}

// An upstream gets this many queries, and this long for each.
const upstreamTries, upstreamLimit = 2, 900 * time.Millisecond

// probeUpstreams reports that none responds. A failure through berth does not prove that: a resolver without a way out fails
// for outside names, too.
func (d *doctor) probeUpstreams(ctx context.Context, servers []string) {
	if d.r == nil {
		return
	}
	quickly := func(at netip.AddrPort, name string) (probe.Answer, error) {
		ctx, cancel := context.WithTimeout(ctx, upstreamLimit)
		defer cancel()
		return probe.Ask(ctx, "udp", at, name)
	}
	a, err := quickly(d.o.Address, probe.RandomName(d.o.TestName))
	if err == nil && (a.RCode == dnsmessage.RCodeSuccess || a.RCode == dnsmessage.RCodeNameError) {
		return
	}
	alive := hostdns.InParallel(servers, func(server string) bool {
		at, ok := upstreamAddr(d.h, server)
		for i := 0; ok && i < upstreamTries; i++ {
			if _, err := quickly(at, "localhost"); err == nil { // which needs no recursion
				return true
			}
		}
		return !ok
	})
	if slices.Contains(alive, true) {
		return
	}
	level := hostdns.Warn
	if d.hadExternal() {
		level = hostdns.Bad
	}
	d.add(level, d.upstreamsFix(ctx), "none of berth's upstreams responds: %s", strings.Join(servers, ", "))
}

// upstreamAddr parses ip, ip:port and dnsmasq's ip#port. The servers of a host below Root are not in this machine's network.
func upstreamAddr(h *hostdns.Host, server string) (at netip.AddrPort, ok bool) {
	if ip, port, found := strings.Cut(server, "#"); found {
		server = net.JoinHostPort(ip, port)
	}
	at, err := netip.ParseAddrPort(server)
	if ip, bare := netip.ParseAddr(server); bare == nil {
		at, err = netip.AddrPortFrom(ip, h.DNSPort()), nil
	}
	return at, err == nil && (h.Root == "" || at.Addr().IsLoopback())
}
