package install

import (
	"os"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/routes"
	"berth/internal/host/resolvconf"
)

// systemdResolved makes systemd-resolved ask berth for berth's domain, and for names that no link claims.
func (p *plan) systemdResolved() error {
	o := p.o
	domains := "~" + o.Domain
	if o.Search != hostdns.None {
		domains = o.searchDomain() + " " + domains
	}
	server := routes.Server(o.Address)
	data, err := os.ReadFile(p.h.Path(hostdns.ResolvedReal))
	present := resolvconf.Parse(data)
	routingOnly := func(domain string) bool { return strings.HasPrefix(domain, "~") }
	if global := slices.DeleteFunc(probe.ResolvedSetting(p.h, "Domains"), routingOnly); len(global) > 0 && o.Search == hostdns.First {
		p.o.searchedLater = true
		p.note("resolved searches its global domains (" + strings.Join(global, ", ") + ") before " +
			o.searchDomain() + ": where one has a service's short name, or a wildcard, use the full name")
	}
	if o.Link {
		return p.link(server, append(strings.Fields(domains), o.searchedRoutes(present)...))
	}
	p.upstreams = hostfile.Entry{Kind: hostfile.Symlink, Target: hostdns.ResolvedReal}
	if len(probe.ResolvedSetting(p.h, "DNS")) > 0 && err == nil {
		// The drop-in below replaces global servers, so ResolvedReal will not have them.
		p.keepUpstreams("", probe.GlobalUpstreams(p.h, present))
	} else if saved, _ := record.UpstreamsEntry(p.h); saved.Kind == hostfile.Plain && p.f.old != nil && !resolvedHasServers(p.h, p.f.old) {
		p.upstreams = saved // resolved came after berth, and has found only berth in resolv.conf
	}
	text := "# Written by `berth host install`.\n"
	if o.Search == hostdns.Last {
		text += hostdns.SearchLastComment
		domains = strings.Join(append(o.searchList(present.Domains()), "~"+o.Domain), " ")
		p.aside("search domains that a link gets later come after " + o.searchDomain() +
			"; berth host doctor reports them")
	}
	domains = strings.Join(append([]string{domains}, o.searchedRoutes(present)...), " ")
	if o.listsOwnAddr() { // Docker gives the default bridge resolved's servers, the global ones first
		server += " " + hostdns.OwnAddr.String()
	}
	text += "[Resolve]\nDNS=\nDNS=" + server + "\nDomains=" + domains + "\n" + p.userRoutes()
	if err := p.write(hostdns.ResolvedDropIn, text, hostfile.ModeFile); err != nil {
		return err
	}
	if err := p.write(hostdns.TrustAnchorFile, probe.NegativeTrustAnchors(p.h, o.Domain), hostfile.ModeFile); err != nil {
		return err
	}
	p.run(record.RestartResolved)
	return nil
}

// userRoutesHead begins the last lines of the drop-in. resolved adds up the values of Domains.
const userRoutesHead = "# The domains of your containers' host names:\nDomains="

// userRoutes returns the drop-in's lines for the user's domains. A link cannot have such routes: there berth forwards to
// resolved, which would send a name that no container has back to berth.
func (p *plan) userRoutes() string {
	list := p.o.UserDomains
	if !p.o.AllUserDomains {
		list = slices.Concat(list, RoutedDomains(p.f.old))
	}
	if len(list) == 0 {
		return ""
	}
	return userRoutesHead + "~" + strings.Join(slices.Compact(slices.Sorted(slices.Values(list))), " ~") + "\n"
}

// RoutedDomains returns the user's domains that an installation has made systemd-resolved send to berth. r may be nil.
func RoutedDomains(r *record.Record) []string {
	_, routes, _ := strings.Cut(string(r.Change(hostdns.ResolvedDropIn).After.Data), userRoutesHead)
	return strings.Fields(strings.ReplaceAll(routes, "~", ""))
}

// searchedRoutes send a catalog name with a search domain behind it to berth, which denies it. resolved would ask the link
// that has the domain, where a wildcard may answer. With a link of its own berth forwards to resolved, so it must get no
// name that the site may have.
func (o *Options) searchedRoutes(present resolvconf.File) (routes []string) {
	zones := []string{o.Domain}
	if o.Link {
		zones = []string{"service." + o.Domain, "node." + o.Domain, hostdns.SearchDomain(o.Domain)}
	}
	for _, domain := range hostdns.WithoutOwn(present.Domains(), o.Domain) {
		for _, zone := range zones {
			if name := zone + "." + strings.TrimSuffix(domain, "."); resolvconf.ValidDomain(name) {
				routes = append(routes, "~"+name)
			}
		}
	}
	return routes
}

// resolvedHasServers reports whether systemd-resolved knows another server than berth.
func resolvedHasServers(h *hostdns.Host, r *record.Record) bool {
	return len(slices.DeleteFunc(resolvconf.Read(h.Path(hostdns.ResolvedReal)).Servers, r.IsBerth)) > 0
}

// resolvedGotServers reports whether berth still has the upstreams from before resolved, although a link has its own by now.
func resolvedGotServers(h *hostdns.Host, r *record.Record) bool {
	saved, _ := record.UpstreamsEntry(h) // an unreadable file has no kind
	return r.Mode == hostdns.Resolved && saved.Kind == hostfile.Plain && resolvedHasServers(h, r) &&
		len(probe.ResolvedSetting(h, "DNS")) == 0
}
