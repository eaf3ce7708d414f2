package options

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/datadir"
	"berth/internal/datadir/lastaddr"
	"berth/internal/netaddr"
)

const advertiseRemedy = "set bind_addr or advertise_addr to the one that other hosts reach"

// clatNet is what 464XLAT gives an IPv6-only host. No other host reaches it (RFC 7335).
var clatNet = netip.MustParsePrefix("192.0.0.0/29")

// chooseAddress chooses the address for other hosts when the configuration has none: the former
// one, else its successor on the same interface, else the only one of the best kind.
func (l *loader) chooseAddress() (netip.Addr, error) {
	all, err := l.sources.Host.Interfaces()
	if err != nil {
		return netip.Addr{}, err
	}
	all = where(all, func(a HostAddr) bool {
		return a.Addr.IsGlobalUnicast() && !containerBridge(a.Interface) && !clatNet.Contains(a.Addr)
	})
	if !slices.ContainsFunc(all, func(a HostAddr) bool { return a.Addr.Is4() }) {
		if ip := l.addr("advertise_addr_ipv6", l.Addrs.AdvertiseIPv6, netip.Addr{}); ip.IsValid() {
			all = []HostAddr{{Addr: ip}}
		}
	}
	if l.Node.DataDir == "" || l.sources.lenient {
		return soleAddress(all)
	}
	former, iface := lastaddr.Load(datadir.Current(l.Node.DataDir), l.Node.Name)
	return keepAddress(all, former, iface)
}

// keepAddress chooses for an agent that had the addresses former, the latest first, on iface.
func keepAddress(all []HostAddr, former []netip.Addr, iface string) (netip.Addr, error) {
	if len(former) == 0 || len(all) == 0 {
		return soleAddress(all)
	}
	// IPv6 and tunnels are often up while DHCP is late. The cluster is not to be found there.
	all = where(all, func(a HostAddr) bool {
		intoTunnel := iface != "" && !lastaddr.IsTunnel(iface) && lastaddr.IsTunnel(a.Interface)
		return a.Addr == former[0] || !intoTunnel && (a.Addr.Is4() || former[0].Is6())
	})
	same := where(all, func(a HostAddr) bool {
		return a.Interface == iface && a.Addr.Is4() == former[0].Is4()
	})
	if len(same) > 0 && lastaddr.IsTunnel(iface) {
		all = same // back from the address that stood in while the tunnel was down
	}
	for _, ip := range former {
		if slices.ContainsFunc(all, func(a HostAddr) bool { return a.Addr == ip }) {
			return ip, nil
		}
	}
	switch {
	case len(same) > 0:
		return soleAddress(same)
	case len(all) == 0:
		return netip.Addr{}, fmt.Errorf("this host no longer has the agent's address %s, and has "+
			"only IPv6 or VPN addresses: wait for the network, or %s", former[0], advertiseRemedy)
	}
	return soleAddress(all)
}

// soleAddress returns the only address of the best kind that the host has.
func soleAddress(all []HostAddr) (netip.Addr, error) {
	if others := where(all, func(a HostAddr) bool { return !bridgeWithoutUplink(a.Interface) }); len(others) > 0 {
		all = others
	}
	for _, kind := range []struct {
		name string
		v4   bool
		has  func(netip.Addr) bool
	}{
		{"private IPv4", true, netip.Addr.IsPrivate},
		{"private IPv4", true, netaddr.Shared.Contains}, // a kind of its own, so that a LAN wins over Tailscale
		{"public IPv4", true, netaddr.IsPublic},
		{"private IPv6", false, netip.Addr.IsPrivate},
		{"public IPv6", false, netaddr.IsPublic},
	} {
		var found []string
		for _, a := range all {
			matches := a.Addr.Is4() == kind.v4 && kind.has(a.Addr)
			if matches && !slices.Contains(found, a.Addr.String()) {
				found = append(found, a.Addr.String())
			}
		}
		if len(found) == 1 {
			return netip.ParseAddr(found[0])
		}
		if len(found) > 1 {
			return netip.Addr{}, fmt.Errorf("this host has several %s addresses (%s): %s",
				kind.name, strings.Join(found, ", "), advertiseRemedy)
		}
	}
	return netip.Addr{}, fmt.Errorf("this host has no IPv4 address except loopback, "+
		"and no routable IPv6 address: %s, or use -dev", advertiseRemedy)
}

func where(all []HostAddr, keep func(HostAddr) bool) []HostAddr {
	return slices.DeleteFunc(slices.Clone(all), func(a HostAddr) bool { return !keep(a) })
}
