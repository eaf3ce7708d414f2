//go:build !portable

package dnsmasq

import (
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
	"syscall"
)

// HostAddrs lists the addresses of all interfaces, or none if the kernel does not tell. It asks
// once, while package net would ask again for each of a Docker host's hundreds of interfaces.
func HostAddrs() (out []InterfaceAddr) {
	interfaces, _ := net.Interfaces()
	names := map[int]string{}
	for _, i := range interfaces {
		names[i.Index] = i.Name
	}
	dump, _ := syscall.NetlinkRIB(syscall.RTM_GETADDR, syscall.AF_UNSPEC)
	messages, _ := syscall.ParseNetlinkMessage(dump)
	for _, m := range messages {
		if m.Header.Type != syscall.RTM_NEWADDR || len(m.Data) < syscall.SizeofIfAddrmsg {
			continue
		}
		// struct ifaddrmsg of rtnetlink(7): family, prefix length, flags, scope, index
		a := InterfaceAddr{Name: names[int(binary.NativeEndian.Uint32(m.Data[4:]))]}
		attrs, _ := syscall.ParseNetlinkRouteAttr(&m)
		for _, attr := range attrs {
			switch kind := attr.Attr.Type; {
			case kind == syscall.IFA_LABEL:
				a.Label = strings.TrimRight(string(attr.Value), "\x00")
			// On a point-to-point link IFA_ADDRESS is the peer's.
			case kind == syscall.IFA_LOCAL, kind == syscall.IFA_ADDRESS && !a.Prefix.IsValid():
				ip, _ := netip.AddrFromSlice(attr.Value)
				a.Prefix = netip.PrefixFrom(ip, int(m.Data[1]))
			}
		}
		if a.Name != "" && a.Prefix.IsValid() {
			out = append(out, a)
		}
	}
	return out
}
