// Package resolved reads the per-link DNS configuration of systemd-resolved.
//
// It runs busctl, since resolved's state files are private while any user may read its D-Bus
// properties: see org.freedesktop.resolve1(5).
package resolved

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/sockets"
)

// Dir is resolved's runtime directory. resolved writes a temporary file there whenever a link's
// DNS settings change, even if its resolv.conf stays the same.
const Dir = "/run/systemd/resolve"

// Link is an interface with DNS servers of its own.
type Link struct {
	Servers []string       // ip:port
	Domains []string       // search and route-only domains; "." claims all names
	Names   []string       // routed like Domains, but without the names below them
	Subnets []netip.Prefix // resolved sends their reverse names to Servers
}

// Reader runs busctl only when the configuration may have changed. It is not safe for concurrent
// use. The zero value is ready.
type Reader struct {
	modified time.Time // of Dir at the last read
	expires  time.Time
	links    []indexedLink
}

type indexedLink struct {
	index   int
	servers []netip.AddrPort
	domains []string
}

// Links returns the links that are up and have servers; none if resolved has not run. With an
// error come the links of the last successful read.
func (r *Reader) Links() ([]Link, error) {
	st, err := os.Stat(Dir)
	if err == nil { // Docker creates an empty Dir for a bind mount
		_, err = os.Stat(Dir + "/resolv.conf")
	}
	if err != nil {
		return nil, nil
	}
	if now := time.Now(); !st.ModTime().Equal(r.modified) || now.After(r.expires) {
		r.modified, r.expires = st.ModTime(), now.Add(time.Minute)
		var links []indexedLink
		if links, err = read(); err == nil {
			r.links = links
		}
		// resolved may be restarting, and two changes may share one timestamp.
		if now.Sub(r.modified).Abs() < time.Second {
			r.expires = now
		}
	}
	var up []Link
	for _, l := range r.links {
		if link, ok := l.ifUp(); ok {
			up = append(up, link)
		}
	}
	return up, err
}

// ifUp asks the kernel, since resolved keeps the settings of a link that is down.
func (l indexedLink) ifUp() (Link, bool) {
	iface, err := net.InterfaceByIndex(l.index)
	if err != nil || iface.Flags&net.FlagRunning == 0 || iface.Name == hostdns.RoutesLink { // that one leads back to berth
		return Link{}, false
	}
	link := Link{Domains: l.domains}
	for _, s := range l.servers {
		if s.Addr().IsLinkLocalUnicast() {
			s = netip.AddrPortFrom(s.Addr().WithZone(iface.Name), s.Port())
		}
		link.Servers = append(link.Servers, s.String())
	}
	for _, p := range sockets.Prefixes(iface.Addrs()) {
		if p.Addr().IsGlobalUnicast() {
			link.Subnets = append(link.Subnets, p.Masked())
		}
	}
	return link, true
}

func read() ([]indexedLink, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	// Unlike get-property, call honours --auto-start: a stopped resolved must stay stopped.
	cmd := exec.CommandContext(ctx, "busctl", "--json=short", "--auto-start=no", "call",
		"org.freedesktop.resolve1", "/org/freedesktop/resolve1",
		"org.freedesktop.DBus.Properties", "GetAll", "s", "org.freedesktop.resolve1.Manager")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("busctl: %w: %s", err, strings.TrimSpace(stderr.String()))
	}
	links, err := parse(out)
	if err != nil {
		return nil, fmt.Errorf("output of busctl: %w", err)
	}
	return links, nil
}

// parse reads the manager's properties. D-Bus structs are JSON arrays.
func parse(out []byte) ([]indexedLink, error) {
	type property struct{ Data []json.RawMessage }
	var reply struct {
		Data [1]struct{ DNS, DNSEx, Domains property }
	}
	if err := json.Unmarshal(out, &reply); err != nil {
		return nil, err
	}
	manager := reply.Data[0]
	domains := map[int][]string{}
	for _, row := range manager.Domains.Data {
		var index int
		var name string
		if err := json.Unmarshal(row, &[]any{&index, &name}); err != nil {
			return nil, err
		}
		domains[index] = append(domains[index], name)
	}
	servers := manager.DNSEx.Data
	if servers == nil { // before systemd 246: the same rows without a port
		servers = manager.DNS.Data
	}
	byIndex := map[int][]netip.AddrPort{}
	for _, row := range servers {
		var index, family int
		var address []byte
		var port uint16
		if err := json.Unmarshal(row, &[]any{&index, &family, &address, &port}); err != nil {
			return nil, err
		}
		if ip, ok := netip.AddrFromSlice(address); ok {
			byIndex[index] = append(byIndex[index], netip.AddrPortFrom(ip, cmp.Or(port, 53)))
		}
	}
	// A server on loopback, such as a VPN client's proxy, is listed under lo instead of its link.
	const global, lo = 0, 1
	for index := range domains {
		if byIndex[index] == nil && byIndex[lo] != nil {
			byIndex[index] = byIndex[lo]
		}
	}
	delete(byIndex, global)
	delete(byIndex, lo)
	var links []indexedLink
	for _, index := range slices.Sorted(maps.Keys(byIndex)) {
		links = append(links, indexedLink{index, byIndex[index], domains[index]})
	}
	return links, nil
}

// ServersFor returns the servers of all links with a domain. A full-tunnel VPN has ".".
func ServersFor(links []Link, domain string) (servers []string) {
	for _, l := range links {
		has := slices.ContainsFunc(l.Domains, func(d string) bool { return strings.EqualFold(d, domain) })
		for _, server := range l.Servers {
			if has && !slices.Contains(servers, server) {
				servers = append(servers, server)
			}
		}
	}
	return servers
}
