//go:build !linux || portable

package socket

import (
	"net"
	"syscall"
)

// readers is 1, because macOS gives all datagrams to one of the sockets that share a port.
func readers() int { return 1 }

// reusePort leaves the port unshared, since its only socket is bound already.
func reusePort(_, _ string, _ syscall.RawConn) error { return nil }

// growBuffers asks for less until it succeeds, because macOS may refuse a size above its limit. There the send buffer also
// limits the size of a datagram, by default to less than MaxReply.
func growBuffers(u *net.UDPConn) {
	for _, set := range []func(int) error{u.SetReadBuffer, u.SetWriteBuffer} {
		for size := socketBuffer; size > MaxReply && set(size) != nil; {
			size /= 2
		}
	}
}
