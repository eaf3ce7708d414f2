package routes

import (
	"context"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
)

const (
	link = hostdns.RoutesLink
	peer = link + "-p"
)

func exists(h *hostdns.Host) bool { return h.Exists("/sys/class/net/" + link) }

// ResolvedRuns comes before resolvectl, which would start a service that the administrator has stopped.
func ResolvedRuns(ctx context.Context, h *hostdns.Host) bool {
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

// Set makes a running resolved send the sorted routes to berth. The link exists only while there are some.
func Set(ctx context.Context, h *hostdns.Host, at netip.AddrPort, routes []string) error {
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
	if !slices.Equal(setting(ctx, h, "dns"), []string{Server(at)}) {
		commands = append(commands, []string{"resolvectl", "llmnr", link, "no"}, []string{"resolvectl", "dns", link, Server(at)})
	}
	for _, argv := range commands {
		if _, err := h.Runner().Run(ctx, "", argv...); err != nil {
			return err
		}
	}
	return nil
}

// Remove ends all routes.
func Remove(ctx context.Context, h *hostdns.Host) error {
	if !exists(h) {
		return nil
	}
	_, err := h.Runner().Run(ctx, "", "ip", "link", "del", link)
	return err
}
