package doctor

import (
	"context"
	"net/netip"
	"slices"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/bridgeprobe"
	"berth/internal/host/hostdns/probe"
)

// outputFilter examines whether a firewall keeps the host itself from berth's addresses.
func (d *doctor) outputFilter(ctx context.Context) {
	addrs := []netip.AddrPort{d.o.Address}
	if at, ok := d.containerDNS(); ok {
		addrs = append(addrs, at)
	}
	d.out = append(d.out, bridgeprobe.ExamineOutput(ctx, d.h, d.o.Domain, addrs...)...)
}

// containerDNS returns the address of this host that containers query, by daemon.json or else by resolv.conf.
func (d *doctor) containerDNS() (_ netip.AddrPort, ok bool) {
	if at, ok := probe.ContainerDNS(d.h); at.IsValid() {
		return at, ok
	}
	inherited := d.f.Docker0.IsValid() && d.h.HasOwnAddr() && slices.Contains(d.f.Conf.Servers, hostdns.OwnAddr)
	return netip.AddrPortFrom(hostdns.OwnAddr, d.h.DNSPort()), inherited
}
