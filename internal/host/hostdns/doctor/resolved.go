package doctor

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"berth/internal/domains"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/routes"
	"berth/internal/host/resolvconf"
	plaintext "berth/internal/text/plain"
)

// bypassesResolved reports whether berth has taken the place of resolved's servers, or queries them itself.
func bypassesResolved(h *hostdns.Host, r *record.Record) bool {
	upstreams, _ := hostfile.Read(h.Path(record.UpstreamsPath(h)))
	return upstreams.Target == hostdns.ResolvedReal || r.Wrote(hostdns.ResolvedDropIn)
}

// tlsConflict describes an installation that is older than the setting, or than berth's support for it.
func tlsConflict(setting string) error {
	return fmt.Errorf("systemd-resolved has %s, but berth is installed without it: queries leave in clear text or fail", setting)
}

func (d *doctor) dnsOverTLS(ctx context.Context) {
	setting := probe.DNSOverTLS(ctx, d.h)
	if d.r == nil || setting == "" {
		return
	}
	if bypassesResolved(d.h, d.r) {
		d.add(hostdns.Bad, reinstall, "%v", tlsConflict(setting))
	} else if servers := probe.Recursors(ctx, d.h); servers != "" {
		d.add(hostdns.Warn, "", "despite %s, %s", setting, install.ClearTextRecursors(servers))
	}
}

func (d *doctor) link() {
	if d.r != nil && d.r.Wrote(hostdns.LinkUnit) &&
		!slices.Contains(d.h.Addresses(), hostdns.Address{Interface: hostdns.LinkName, Addr: hostdns.LinkAddr}) {
		d.add(hostdns.Bad, "systemctl start berth-link", "the link %s, on which resolved asks berth, is down or gone", hostdns.LinkName)
	}
}

// userRoutes reports the host names and the domains of `berth domain` for which resolved may not use berth's response.
func (d *doctor) userRoutes(ctx context.Context) {
	if d.r == nil || d.r.Mode != hostdns.Resolved || d.h.AddedDomains == nil {
		return
	}
	search := resolvconf.Read(d.h.Path(hostdns.ResolvedReal)).Domains()
	watched := routes.Current(ctx, d.h)
	const manual = "see docs/reference/host-dns.md#your-domains-under-systemd-resolved"
	if names := routes.Missing(d.h, slices.Concat(watched, install.RoutedDomains(d.r)), search); len(names) > 0 {
		d.note("if this lasts, "+manual, "systemd-resolved does not route %s to berth", plaintext.Some(names, 5, plaintext.Line))
	}
	for _, domain := range d.h.AddedDomains(ctx) {
		contains := func(parent string) bool { return strings.HasSuffix("."+domain, "."+parent) }
		switch {
		case d.r.Wrote(hostdns.LinkUnit) && d.r.Wrote(hostdns.WatchUnit) && slices.ContainsFunc(domains.Shared, contains): // by name
		case d.r.Wrote(hostdns.LinkUnit):
			d.note(manual, "with the link %s, this host has berth's names in %s only if its DNS server forwards them", hostdns.LinkName, domain)
		case slices.Contains(watched, domain):
		case slices.Contains(install.RoutedDomains(d.r), domain):
			if slices.Contains(search, domain) {
				d.note("use a subdomain for the containers", "%s is also a search domain: if your DNS server has a wildcard there, "+
					"systemd-resolved takes either its address or berth's", domain)
			}
		case slices.ContainsFunc(domains.Shared, contains) && !slices.ContainsFunc(search, contains):
			// resolved queries berth among others, and no public record can compete.
		default:
			d.add(hostdns.Warn, "if this lasts, "+reinstall, "systemd-resolved does not route %s to berth, so this host may miss the containers' names there", domain)
		}
	}
}

// outdatedDropIn says what a new installation would correct in mode resolved, or "".
func outdatedDropIn(h *hostdns.Host, r *record.Record) string {
	dropIn, _ := os.ReadFile(h.Path(hostdns.ResolvedDropIn)) // other modes have none
	if strings.Contains(string(dropIn), "\nDNSSEC=no\n") {
		return "an earlier release set DNSSEC=no for the whole host in " + hostdns.ResolvedDropIn
	}
	search, own := resolvconf.Read(h.Path(hostdns.ResolvedReal)).Domains(), hostdns.SearchDomain(r.Domain)
	if !slices.Contains(search, own) {
		own = hostdns.FormerSearchDomain(r.Domain)
	}
	after := search[slices.Index(search, own)+1:]
	if strings.Contains(string(dropIn), hostdns.SearchLastComment) && len(after) > 0 {
		return "despite --search last, " + own + " is now searched before " + strings.Join(after, ", ")
	}
	return ""
}
