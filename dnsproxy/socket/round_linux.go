//go:build !portable

package socket

import (
	"unsafe"

	"berth/internal/host/sockets"

	"golang.org/x/sys/unix"
)

// round is the work that Lines puts off while it reads the lines that are ready. Replies then share
// a system call, and no client waits while sockets are prepared for their next line.
type round struct {
	replies []queuedReply
	sockets []usedSocket
}

type queuedReply struct {
	to  Return
	msg []byte
}

// usedSocket is the socket of a closed line. It is still connected.
type usedSocket struct {
	fd, family int
	reused     bool // it has given up a port before
}

// Reply is to.Send(msg), except that replies to responses which arrived together leave together.
// The caller must not change msg afterwards.
func (s *Lines) Reply(to Return, msg []byte) {
	s.mu.Lock()
	queued := s.reading
	if queued {
		s.round.replies = append(s.round.replies, queuedReply{to, msg})
	}
	s.mu.Unlock()
	if !queued {
		to.Send(msg)
	}
}

func (s *Lines) beginRound() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reading = true
}

func (s *Lines) endRound() {
	s.mu.Lock()
	s.reading = false
	s.mu.Unlock()
	r := &s.round
	for left := r.replies; len(left) > 0; {
		left = left[s.sender.send(left):]
	}
	s.recycle(r.sockets)
	clear(r.replies)
	r.replies, r.sockets = r.replies[:0], r.sockets[:0]
}

// sender is the memory for one sendmmsg.
type sender struct {
	headers [batchSize]mmsghdr
	iovs    [batchSize]unix.Iovec
	n       int
	call    func(fd uintptr) // sendmmsg, which would be allocated at each use
}

// send sends the leading replies that leave through the same socket, and returns their number.
func (s *sender) send(replies []queuedReply) int {
	raw := replies[0].to.raw
	for s.n = 0; s.n < min(len(replies), batchSize) && replies[s.n].to.raw == raw; s.n++ {
		r, iov, h := &replies[s.n], &s.iovs[s.n], &s.headers[s.n].hdr
		iov.Base = &r.msg[0]
		iov.SetLen(len(r.msg))
		h.Name, h.Namelen, h.Iov = (*byte)(unsafe.Pointer(&r.to.peer)), r.to.size, iov
		h.SetIovlen(1)
	}
	if s.call == nil {
		s.call = s.sendmmsg
	}
	_ = raw.Control(s.call)
	return s.n
}

// sendmmsg drops the replies that cannot be sent at once, as Return.Send does.
func (s *sender) sendmmsg(fd uintptr) {
	for done := 0; done < s.n; {
		n, _, e := unix.RawSyscall6(unix.SYS_SENDMMSG, fd,
			uintptr(unsafe.Pointer(&s.headers[done])), uintptr(s.n-done), unix.MSG_DONTWAIT, 0, 0)
		if e != 0 {
			n = 1
		}
		done += int(n)
	}
}

// recycle makes spare sockets of used ones, since new ones cost several times more. It closes those
// that hold a datagram or an error, which must not reach the next line.
func (s *Lines) recycle(all []usedSocket) {
	if len(all) == 0 {
		return
	}
	polls := make([]unix.PollFd, 0, len(s.events))
	for _, used := range all {
		poll := unix.PollFd{Fd: -1, Events: unix.POLLIN}
		if used.disconnect() {
			poll.Fd = int32(used.fd)
		}
		polls = append(polls, poll)
	}
	var noWait unix.Timespec
	_, _, e := unix.RawSyscall6(unix.SYS_PPOLL,
		uintptr(unsafe.Pointer(&polls[0])), uintptr(len(polls)), uintptr(unsafe.Pointer(&noWait)), 0, 0, 0)
	for i, used := range all {
		if clean := e == 0 && polls[i].Fd >= 0 && polls[i].Revents == 0; !clean || !s.keep(used) {
			sockets.CloseNow(used.fd)
		}
	}
}

// keep adds a spare socket, and reports whether there was room.
func (s *Lines) keep(used usedSocket) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || len(s.spare[used.family]) >= maxSpare {
		return false
	}
	s.spare[used.family] = append(s.spare[used.family], used.fd)
	return true
}

// disconnect reports whether the kernel has taken the socket's port back, so that it chooses a random
// one at the next connect. Linux does; an emulation might not, so each socket is checked once.
func (u usedSocket) disconnect() bool {
	addr, size := unix.RawSockaddrInet6{Family: unix.AF_UNSPEC}, uint32(unix.SizeofSockaddrInet6)
	_, _, e := unix.RawSyscall(unix.SYS_CONNECT, uintptr(u.fd), uintptr(unsafe.Pointer(&addr)), uintptr(size))
	if e == 0 && !u.reused {
		_, _, e = unix.RawSyscall(unix.SYS_GETSOCKNAME, uintptr(u.fd),
			uintptr(unsafe.Pointer(&addr)), uintptr(unsafe.Pointer(&size)))
	}
	return e == 0 && addr.Port == 0
}
