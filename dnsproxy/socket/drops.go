package socket

import (
	"net/netip"

	"berth/internal/host/sockets"
)

// Drops is how many datagrams the kernel dropped at the UDP sockets of binds: the last column of /proc/net/udp.
func Drops(binds []*Binding) uint64 {
	ours := map[netip.AddrPort]bool{}
	for _, b := range binds {
		ours[b.Addr] = true
	}
	return sockets.Drops(ours)
}
