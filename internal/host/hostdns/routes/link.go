package routes

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"slices"
	"strings"

	"golang.org/x/net/dns/dnsmessage"

	"berth/internal/domains"
	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/probe"
)

const (
	link = hostdns.RoutesLink
	peer = link + "-p"
)

func exists(h *hostdns.Host) bool { return h.Exists("/sys/class/net/" + link) }

// ResolvedRuns comes before resolvectl, which would start a service that the administrator has stopped.
func ResolvedRuns(ctx context.Context, h *hostdns.Host) bool {
	const units = "/run/systemd/units" // has a link for each unit that is not stopped
	if _, err := os.Lstat(h.Path(units + "/invocation:systemd-resolved.service")); err != nil && h.Exists(units) {
		return false
	}
	_, err := h.Runner().Run(ctx, "", "systemctl", "is-active", "systemd-resolved")
	return err == nil
}

// setting returns the sorted values that resolvectl shows for the link, as in "Link 7 (veth-berth): ~lan".
func setting(ctx context.Context, h *hostdns.Host, name string) []string {
	out, _ := h.Runner().Run(ctx, "", "resolvectl", name, link) // what cannot be read is set again
	_, values, _ := strings.Cut(out, "):")
	return slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(values, "~", "")))
}

// Current returns the routes that are in force.
func Current(ctx context.Context, h *hostdns.Host) []string {
	if !exists(h) || !ResolvedRuns(ctx, h) {
		return nil
	}
	return setting(ctx, h, "domain")
}

// Server writes berth's address for resolved, which before version 246 takes no port.
func Server(at netip.AddrPort) string {
	if at.Port() == 53 {
		return at.Addr().String()
	}
	return at.String()
}

// set makes resolved send the sorted routes to berth. The link exists only while there are some.
func set(ctx context.Context, h *hostdns.Host, at netip.AddrPort, routes []string) error {
	if len(routes) == 0 {
		return Remove(ctx, h)
	}
	var commands [][]string
	if !exists(h) {
		commands = append(commands, []string{"ip", "link", "add", link, "type", "veth", "peer", "name", peer})
	}
	if !slices.Contains(h.Addresses(), hostdns.Address{Interface: link, Addr: hostdns.LinkAddr}) {
		commands = append(commands, // resolved ignores a link without such an address
			[]string{"ip", "address", "replace", hostdns.LinkAddr.String() + "/32", "dev", link, "scope", "global"},
			[]string{"ip", "link", "set", peer, "up"}, []string{"ip", "link", "set", link, "up"})
	}
	if !slices.Equal(setting(ctx, h, "domain"), routes) { // before the server, which would otherwise get all names
		commands = append(commands, strings.Fields("resolvectl domain "+link+" ~"+strings.Join(routes, " ~")))
	}
	settings := [][2]string{{"llmnr", "no"}}
	if at == deadEnd {
		settings = append(settings, [2]string{"dnsovertls", "no"}, [2]string{"dnssec", "no"})
	}
	for _, s := range append(settings, [2]string{"dns", Server(at)}) {
		if !slices.Equal(setting(ctx, h, s[0]), s[1:]) {
			commands = append(commands, []string{"resolvectl", s[0], link, s[1]})
		}
	}
	for _, argv := range commands {
		if _, err := h.Runner().Run(ctx, "", argv...); err != nil {
			return err
		}
	}
	return nil
}

// deadEnd is where berth forwards nothing.
var deadEnd = netip.AddrPortFrom(hostdns.LinkAddr, 53)

// routeUnused is for --link, where berth forwards to resolved. Nothing can reach the upstreams' records at or below a route
// there, so only the names that they deny get one. A public name gets none, because ACME adds records below it later.
func (s served) routeUnused(ctx context.Context, h *hostdns.Host) error {
	listens := slices.Contains(s.Addrs, deadEnd.String())
	if !listens || !slices.Equal(setting(ctx, h, "dns"), []string{Server(deadEnd)}) { // a drop-in's routes were not tested
		if err := Remove(ctx, h); err != nil || !listens {
			return err
		}
	}
	isPublic := func(host string) bool { return match(strings.TrimSuffix(host, "."), domains.Shared) == 0 }
	wanted := served{Hosts: slices.DeleteFunc(s.Hosts, isPublic)}.routes(nil)
	tested := Current(ctx, h)
	limited, cancel := context.WithTimeout(ctx, probe.AskLimit) // the caller holds the lock
	defer cancel()
	var unanswered error
	wanted = slices.DeleteFunc(wanted, func(name string) bool {
		if slices.Contains(tested, name) {
			return false
		}
		a, err := probe.Ask(limited, "udp", netip.AddrPortFrom(hostdns.StubListener, h.DNSPort()), name)
		if err != nil || a.RCode == dnsmessage.RCodeServerFailure {
			unanswered = errors.New("systemd-resolved cannot tell whether your DNS server has " + name)
		}
		return err != nil || a.RCode != dnsmessage.RCodeNameError
	})
	return errors.Join(set(ctx, h, deadEnd, wanted), unanswered)
}

// Remove ends all routes.
func Remove(ctx context.Context, h *hostdns.Host) error {
	if !exists(h) {
		return nil
	}
	_, err := h.Runner().Run(ctx, "", "ip", "link", "del", link)
	return err
}
