//go:build !portable

package socket

import (
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// gated is a descriptor that Go's poller watches only through an epoll descriptor, the gate. The poller
// cannot be told to ignore a descriptor for a while, but the gate can.
type gated struct {
	gate *os.File
	raw  syscall.RawConn // of gate

	mu sync.RWMutex // guards fd, and is held for reading while fd is in use
	fd int          // -1: closed
}

// newGated owns fd, even after an error.
func newGated(fd int) (*gated, error) {
	gate, epoll, err := newEpoll()
	if err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	g := &gated{gate: gate, fd: fd}
	g.raw, _ = gate.SyscallConn() // fails only for nil
	if err := unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN}); err != nil {
		g.close()
		return nil, os.NewSyscallError("epoll_ctl", err)
	}
	return g, nil
}

// Control calls f unless the descriptor is closed. f must not use g.
func (g *gated) Control(f func(fd uintptr)) error {
	g.mu.RLock()
	defer g.mu.RUnlock()
	if g.fd < 0 {
		return net.ErrClosed
	}
	f(uintptr(g.fd))
	return nil
}

// await calls done, at once and then whenever the descriptor gets data, until it returns true. The
// argument of done is the gate.
func (g *gated) await(done func(uintptr) bool) error { return closedOrLate(g.raw.Read(done)) }

// interrupt makes await return os.ErrDeadlineExceeded from now on.
func (g *gated) interrupt() { _ = g.gate.SetReadDeadline(time.Unix(1, 0)) }

// mute hides the descriptor from Go's poller, or shows it again with the data that it has by then.
func (g *gated) mute(muted bool) {
	var event unix.EpollEvent
	if !muted {
		event.Events = unix.EPOLLIN
	}
	_ = g.raw.Control(func(gate uintptr) {
		if !muted {
			// Earlier data has left the descriptor on the gate's ready list, and Linux's ep_modify wakes the poller
			// only for one that is not on it. Reading the gate while it is still muted clears that list.
			readyEvents(gate, make([]unix.EpollEvent, 1))
		}
		_ = g.Control(func(fd uintptr) { _ = unix.EpollCtl(int(gate), unix.EPOLL_CTL_MOD, int(fd), &event) })
	})
}

func (g *gated) close() {
	_ = g.gate.Close()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.fd >= 0 {
		_ = unix.Close(g.fd)
		g.fd = -1
	}
}

// closedOrLate turns the error of a closed file's raw read, which is not exported, into net.ErrClosed.
func closedOrLate(err error) error {
	if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	return net.ErrClosed
}
