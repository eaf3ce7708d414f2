//go:build !linux || portable

package dnsmasq

import (
	"net"

	"berth/internal/host/sockets"
)

// HostAddrs lists the addresses of all interfaces, or none if the kernel does not tell. Only Linux has labels.
func HostAddrs() (out []InterfaceAddr) {
	interfaces, _ := net.Interfaces()
	for _, i := range interfaces {
		for _, p := range sockets.Prefixes(i.Addrs()) {
			out = append(out, InterfaceAddr{Name: i.Name, Prefix: p})
		}
	}
	return out
}
