//go:build !portable

package sockets

import (
	"net/netip"
	"syscall"
)

// TransientAddrs returns this host's IPv6 addresses that others should not be told: temporary
// (RFC 8981), deprecated, or in use by another host.
func TransientAddrs() (addrs []netip.Addr) {
	const transient = syscall.IFA_F_TEMPORARY | syscall.IFA_F_DEPRECATED | syscall.IFA_F_DADFAILED
	dump, _ := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_INET6) // without it none is known
	messages, _ := syscall.ParseNetlinkMessage(dump)
	for _, m := range messages {
		if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg {
			continue
		}
		if flags := m.Data[2]; flags&transient == 0 {
			continue
		}
		attrs, _ := syscall.ParseNetlinkRouteAttr(&m)
		for _, a := range attrs {
			if ip, _ := netip.AddrFromSlice(a.Value); ip.Is6() && a.Attr.Type == syscall.IFA_ADDRESS {
				addrs = append(addrs, ip)
			}
		}
	}
	return addrs
}
