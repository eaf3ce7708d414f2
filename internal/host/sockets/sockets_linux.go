//go:build !portable

package sockets

import (
	"net"
	"syscall"
	"unsafe"
)

// LowPortRemedy says how a process gets the permission to bind port 53.
const LowPortRemedy = "ports below 1024 need root or CAP_NET_BIND_SERVICE " +
	"(systemd: AmbientCapabilities=CAP_NET_BIND_SERVICE; a binary: setcap cap_net_bind_service=+p; " +
	"Docker: --user 0 --cap-add NET_BIND_SERVICE)"

// ListenConfig returns one that, with freebind, also binds an address that the host does not have yet.
func ListenConfig(freebind bool) *net.ListenConfig {
	if !freebind {
		return new(net.ListenConfig)
	}
	return &net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			_ = syscall.SetsockoptInt(int(fd), syscall.SOL_IP, syscall.IP_FREEBIND, 1) // or else bind fails
		})
	}}
}

// The Go scheduler is not told about the following calls, which never block: it would wake other threads for them.

func sysRead(fd int, b []byte) (int, error)  { return rawTransfer(syscall.SYS_READ, fd, b) }
func sysWrite(fd int, b []byte) (int, error) { return rawTransfer(syscall.SYS_WRITE, fd, b) }

func rawTransfer(call uintptr, fd int, b []byte) (int, error) {
	n, _, errno := syscall.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// CloseNow closes a socket that Go's poller does not have.
func CloseNow(fd int) { _, _, _ = syscall.RawSyscall(syscall.SYS_CLOSE, uintptr(fd), 0, 0) }
