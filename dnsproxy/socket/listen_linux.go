//go:build !portable

package socket

import (
	"net"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// readers is how many UDP sockets an address gets. One busy reader is woken less often than two that share the load, and
// the clients need processors too.
func readers() int { return max(1, min(runtime.GOMAXPROCS(0)/2, 4)) }

func reusePort(_, _ string, c syscall.RawConn) error {
	var err error
	if cerr := c.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	}); cerr != nil {
		return cerr
	}
	return err
}

// growBuffers asks for socketBuffer. Root may exceed the system's limits.
func growBuffers(u *net.UDPConn) {
	raw, err := u.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		for force, limited := range map[int]int{unix.SO_RCVBUFFORCE: unix.SO_RCVBUF, unix.SO_SNDBUFFORCE: unix.SO_SNDBUF} {
			if unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, force, socketBuffer) != nil {
				_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, limited, socketBuffer)
			}
		}
	})
}
