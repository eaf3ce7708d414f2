//go:build !portable

package socket

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"unsafe"

	"berth/internal/host/sockets"

	"golang.org/x/sys/unix"
)

// maxSpare is how many sockets of a family wait for their next line.
const maxSpare = 128

// Lines are UDP sockets for questions to other servers, with a new port for each question. One goroutine reads them all, with
// an epoll descriptor of its own: registered with Go's poller one by one, sockets cost twice as much.
type Lines struct {
	epoll   *gated
	claimed atomic.Bool // by a Reader, which reads the lines in place of Run

	reader sync.Mutex // held during a round, and guards what follows; taken before the other locks
	events [64]unix.EpollEvent
	buf    [lineIn]byte
	sender sender

	mu     sync.Mutex // guards what follows
	open   map[int]*Line
	spare  map[int][]int // by family: sockets without a port, which epoll has already
	closed bool

	reading bool  // a round is under way
	round   round // while reading is false, reader guards it
}

// Line is a socket that is connected to one server.
type Line struct {
	all     *Lines
	got     func([]byte, error)
	family  int
	reused  bool       // the socket was a spare one
	bound   bool       // to an address or port, which the socket would keep
	mu      sync.Mutex // guards what follows; taken before Lines.mu
	fd      int        // -1: closed
	watched bool       // is in Lines.open
}

// NewLines makes an empty set of lines.
func NewLines() (*Lines, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	epoll, err := newGated(fd)
	if err != nil {
		return nil, err
	}
	s := &Lines{epoll: epoll, open: map[int]*Line{}, spare: map[int][]int{}}
	runtime.AddCleanup(s, (*gated).close, epoll) // if Run is never called
	return s, nil
}

// Run reads all lines until ctx ends. Then it closes those that are still open and gives them an error.
func (s *Lines) Run(ctx context.Context) error {
	defer s.epoll.close()
	stop := context.AfterFunc(ctx, s.epoll.interrupt)
	defer stop()
	read := func(uintptr) bool { return s.readReady() }
	for s.epoll.await(read) == nil {
	}
	s.reader.Lock()
	defer s.reader.Unlock()
	s.mu.Lock()
	s.closed = true
	for _, spare := range s.spare {
		for _, fd := range spare {
			sockets.CloseNow(fd)
		}
	}
	left := slices.Collect(maps.Values(s.open))
	s.mu.Unlock()
	for _, l := range left {
		l.Close()
		l.got(nil, net.ErrClosed)
	}
	return nil
}

// claim reports whether the caller now has to call readReady in place of Run, until release.
func (s *Lines) claim() bool {
	if s.claimed.Load() || runtime.GOMAXPROCS(0) == 1 || s.claimed.Swap(true) {
		return false
	}
	s.epoll.mute(true)
	return true
}

func (s *Lines) release() {
	s.epoll.mute(false)
	s.claimed.Store(false)
}

// readReady reads the lines that have a datagram, and reports whether there may be more.
func (s *Lines) readReady() (more bool) {
	s.reader.Lock()
	defer s.reader.Unlock()
	var events []unix.EpollEvent
	_ = s.epoll.Control(func(fd uintptr) { events = readyEvents(fd, s.events[:]) })
	s.beginRound()
	defer s.endRound()
	for _, event := range events {
		s.mu.Lock()
		l := s.open[int(event.Fd)] // the line may have been closed, and its socket may belong to a new one
		s.mu.Unlock()
		for l != nil && l.read(s.buf[:]) {
		}
	}
	return len(events) == len(s.events)
}

// read hands over the next datagram, or the error that a datagram of ours has caused; false: there is none.
func (l *Line) read(buf []byte) bool {
	n, e := 0, unix.EAGAIN
	l.mu.Lock()
	if l.fd >= 0 {
		n, e = receive(l.fd, buf)
	}
	l.mu.Unlock()
	switch e {
	case 0:
		l.got(buf[:n], nil)
	case unix.EAGAIN:
		return false
	case unix.EINTR:
	default:
		l.got(nil, os.NewSyscallError("recvfrom", e))
	}
	return true
}

func receive(fd int, buf []byte) (int, unix.Errno) {
	n, _, e := unix.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&buf[0])), uintptr(len(buf)), unix.MSG_DONTWAIT, 0, 0)
	return int(n), e
}

// Open makes a line to a server. from may lack the address, or the port, or both: the system then chooses, and takes a
// random port. From the first Send until the line is closed, got is called for each datagram and for an error; it must not
// block, and the datagram is valid until it returns.
func (s *Lines) Open(from, to netip.AddrPort, got func(datagram []byte, err error)) (*Line, error) {
	family := unix.AF_INET
	if to.Addr().Is6() {
		family = unix.AF_INET6
	}
	fd, reused, err := s.socket(family)
	if err != nil {
		return nil, err
	}
	l := &Line{all: s, fd: int(fd), got: got, family: family, reused: reused}
	l.bound = from.Addr().IsValid() || from.Port() != 0
	if l.bound {
		addr, size := sockaddr(l.fd, from, family)
		if _, _, e := unix.RawSyscall(unix.SYS_BIND, fd, uintptr(unsafe.Pointer(&addr)), size); e != 0 {
			l.Close()
			return nil, os.NewSyscallError("bind", e)
		}
	}
	addr, size := sockaddr(l.fd, to, family)
	if _, _, e := unix.RawSyscall(unix.SYS_CONNECT, fd, uintptr(unsafe.Pointer(&addr)), size); e != 0 {
		l.Close()
		return nil, os.NewSyscallError("connect", e)
	}
	return l, nil
}

// socket returns a spare socket, or a new one.
func (s *Lines) socket(family int) (fd uintptr, reused bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, false, net.ErrClosed
	}
	if spare := s.spare[family]; len(spare) > 0 {
		s.spare[family] = spare[:len(spare)-1]
		return uintptr(spare[len(spare)-1]), true, nil
	}
	fd, _, e := unix.RawSyscall(unix.SYS_SOCKET, uintptr(family), unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if e != 0 {
		return 0, false, os.NewSyscallError("socket", e)
	}
	event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET, Fd: int32(fd)}
	_ = s.epoll.Control(func(epoll uintptr) { err = unix.EpollCtl(int(epoll), unix.EPOLL_CTL_ADD, int(fd), &event) })
	if err != nil {
		sockets.CloseNow(int(fd))
		return 0, false, os.NewSyscallError("epoll_ctl", err)
	}
	return fd, false, nil
}

// watch has the line read. The caller holds l.mu.
func (s *Lines) watch(l *Line) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	s.open[l.fd], l.watched = l, true
	return nil
}

// Send sends a datagram.
func (l *Line) Send(datagram []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fd < 0 {
		return net.ErrClosed
	}
	if !l.watched {
		if err := l.all.watch(l); err != nil {
			return err
		}
	}
	_, _, e := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(l.fd), uintptr(unsafe.Pointer(&datagram[0])), uintptr(len(datagram)), unix.MSG_DONTWAIT, 0, 0)
	if e != 0 {
		return os.NewSyscallError("sendto", e)
	}
	return nil
}

// Close closes the line. Closing twice is no error.
func (l *Line) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.fd < 0 {
		return
	}
	s, used := l.all, usedSocket{l.fd, l.family, l.reused}
	l.fd = -1
	s.mu.Lock()
	delete(s.open, used.fd)
	queued := s.reading && !l.bound
	if queued {
		s.round.sockets = append(s.round.sockets, used)
	}
	s.mu.Unlock()
	if l.bound {
		sockets.CloseNow(used.fd)
	} else if !queued {
		s.recycle([]usedSocket{used})
	}
}

// sockaddr is ap as the system reads it; an address that is missing is any address. fd is a socket, to look up a zone.
func sockaddr(fd int, ap netip.AddrPort, family int) (addr unix.RawSockaddrInet6, size uintptr) {
	addr.Family, addr.Port = uint16(family), ap.Port()<<8|ap.Port()>>8
	if family == unix.AF_INET {
		v4 := (*unix.RawSockaddrInet4)(unsafe.Pointer(&addr))
		if ap.Addr().IsValid() {
			v4.Addr = ap.Addr().As4()
		}
		return addr, unix.SizeofSockaddrInet4
	}
	if ap.Addr().IsValid() {
		addr.Addr = ap.Addr().As16()
		if zone := ap.Addr().Zone(); zone != "" {
			addr.Scope_id = scope(fd, zone)
		}
	}
	return addr, unix.SizeofSockaddrInet6
}

// scope is the number of a zone, which may be the name of an interface. It asks for this name only: net.InterfaceByName reads
// all interfaces, which takes milliseconds on a host with many containers.
func scope(fd int, zone string) uint32 {
	if n, err := strconv.Atoi(zone); err == nil {
		return uint32(n)
	}
	i, err := unix.NewIfreq(zone)
	if err != nil || unix.IoctlIfreq(fd, unix.SIOCGIFINDEX, i) != nil {
		return 0
	}
	return i.Uint32()
}
