//go:build !portable

package socket

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// newEpoll makes an epoll descriptor that Go's poller watches.
func newEpoll() (file *os.File, fd int, err error) {
	if fd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, 0, os.NewSyscallError("epoll_create1", err)
	}
	if err := unix.SetNonblock(fd, true); err != nil {
		_ = unix.Close(fd)
		return nil, 0, os.NewSyscallError("fcntl", err)
	}
	return os.NewFile(uintptr(fd), "epoll"), fd, nil
}

// readyEvents returns the events that are there now, in buf. It does not tell the Go scheduler about
// the call, which never blocks.
func readyEvents(epoll uintptr, buf []unix.EpollEvent) []unix.EpollEvent {
	for {
		n, _, e := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, epoll,
			uintptr(unsafe.Pointer(&buf[0])), uintptr(len(buf)), 0, 0, 0)
		if e == 0 {
			return buf[:n]
		}
		if e != unix.EINTR {
			return nil
		}
	}
}
