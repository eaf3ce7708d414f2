//go:build !portable

package socket

import (
	"cmp"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Acceptor accepts TCP connections as bare descriptors and waits for many of them at once. For a
// connection with one query, that takes half the system calls of package net. It is for one
// goroutine, except Close.
type Acceptor struct {
	tcp             *net.TCPListener
	file            *os.File // of the epoll descriptor
	listener, epoll syscall.RawConn
	listening       bool // epoll has the listener

	events [64]unix.EpollEvent
	ready  []int
	poll   func(fd uintptr) bool // collect, which would be allocated at each use
}

func newAcceptor(tcp *net.TCPListener) (a *Acceptor, err error) {
	a = &Acceptor{tcp: tcp}
	a.poll = a.collect
	if a.listener, err = tcp.SyscallConn(); err != nil {
		return nil, err
	}
	_ = a.listener.Control(func(fd uintptr) { // connections inherit it
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	})
	if a.file, _, err = newEpoll(); err != nil {
		return nil, err
	}
	a.epoll, _ = a.file.SyscallConn() // fails only for nil
	return a, nil
}

// Wait returns the watched connections that have data or have ended, and Incoming if Accept has work.
// The result is valid until the next call. After Close, the error is net.ErrClosed.
func (a *Acceptor) Wait() ([]int, error) {
	if !a.listening {
		var err error
		closed := a.listener.Control(func(fd uintptr) { err = a.control(unix.EPOLL_CTL_ADD, int(fd), Incoming) })
		if err = cmp.Or(closed, err); err != nil {
			return nil, err
		}
		a.listening = true
	}
	a.ready = a.ready[:0]
	err := closedOrLate(a.epoll.Read(a.poll))
	return a.ready, err
}

func (a *Acceptor) collect(epoll uintptr) bool {
	for _, event := range readyEvents(epoll, a.events[:]) {
		a.ready = append(a.ready, int(event.Fd))
	}
	return len(a.ready) > 0
}

// SetDeadline makes Wait return os.ErrDeadlineExceeded from t on; the zero value is never.
func (a *Acceptor) SetDeadline(t time.Time) { _ = a.file.SetReadDeadline(t) }

// Accept returns a non-blocking connection, which the caller closes, or syscall.EAGAIN.
func (a *Acceptor) Accept() (fd int, src netip.AddrPort, err error) {
	closed := a.listener.Control(func(listener uintptr) {
		peer, size := unix.RawSockaddrInet6{}, uint32(unix.SizeofSockaddrInet6)
		n, _, e := unix.RawSyscall6(unix.SYS_ACCEPT4, listener, uintptr(unsafe.Pointer(&peer)),
			uintptr(unsafe.Pointer(&size)), unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0)
		switch e {
		case 0:
			fd, src = int(n), addrPort(&peer)
		case unix.EINTR, unix.ECONNABORTED:
			err = unix.EAGAIN
		default:
			err = e
		}
	})
	return fd, src, cmp.Or(closed, err)
}

// Watch has Wait report a connection until it is closed or given to Unwatch.
func (a *Acceptor) Watch(fd int) error { return a.control(unix.EPOLL_CTL_ADD, fd, fd) }

// Unwatch undoes Watch.
func (a *Acceptor) Unwatch(fd int) { _ = a.control(unix.EPOLL_CTL_DEL, fd, fd) }

func (a *Acceptor) control(op, fd, reportAs int) (err error) {
	closed := a.epoll.Control(func(epoll uintptr) {
		err = unix.EpollCtl(int(epoll), op, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(reportAs)})
	})
	return cmp.Or(closed, err)
}

// Close closes the listener and ends Wait. Accepted connections stay open.
func (a *Acceptor) Close() error {
	defer func() { _ = a.file.Close() }()
	return a.tcp.Close()
}
