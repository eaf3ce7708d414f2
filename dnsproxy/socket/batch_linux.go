//go:build !portable

package socket

import (
	"net"
	"net/netip"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	batchSize  = 32
	batchArena = 64 << 10
)

type mmsghdr struct {
	hdr unix.Msghdr
	n   uint32
}

// controller lends a descriptor, as syscall.RawConn does.
type controller interface {
	Control(func(fd uintptr)) error
}

// Batch reads and writes many datagrams of one socket per system call (recvmmsg, sendmmsg). It is for one goroutine.
// The Go scheduler is not told about these calls, which never block: otherwise each question that comes alone wakes two
// more threads.
type Batch struct {
	raw    controller
	read   func(func(fd uintptr) bool) error // nil in the batch of a Reader
	write  func(func(fd uintptr) bool) error
	in     [batchSize]mmsghdr
	out    [batchSize]mmsghdr
	iovIn  [batchSize]unix.Iovec
	iovOut [batchSize]unix.Iovec
	peers  [batchSize]unix.RawSockaddrInet6
	bufs   [batchSize][batchIn]byte
	arena  []byte // queued replies
	used   int
	sends  int

	got, done int
	recv      func(fd uintptr) bool
	send      func(fd uintptr) bool
}

// NewBatch makes the batch of a socket.
func NewBatch(conn *net.UDPConn) (*Batch, error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	b := newBatch(raw, raw.Write)
	b.read = raw.Read
	return b, nil
}

func newBatch(raw controller, write func(func(fd uintptr) bool) error) *Batch {
	b := &Batch{raw: raw, write: write, arena: make([]byte, batchArena)}
	for i := range b.in {
		b.iovIn[i].Base = &b.bufs[i][0]
		b.iovIn[i].SetLen(batchIn)
		h := &b.in[i].hdr
		h.Name, h.Iov = (*byte)(unsafe.Pointer(&b.peers[i])), &b.iovIn[i]
		h.SetIovlen(1)
		o := &b.out[i].hdr
		o.Iov = &b.iovOut[i]
		o.SetIovlen(1)
	}
	b.recv, b.send = b.recvmmsg, b.sendmmsg
	return b
}

func (b *Batch) reset() {
	for i := range b.in {
		b.in[i].hdr.Namelen = unix.SizeofSockaddrInet6
	}
	b.got = 0
}

// Read waits for datagrams and returns their number. After an error the socket is closed.
func (b *Batch) Read() (int, error) {
	b.reset()
	if err := b.read(b.recv); err != nil {
		return 0, err
	}
	return b.got, nil
}

func (b *Batch) recvmmsg(fd uintptr) bool {
	for {
		n, _, e := unix.RawSyscall6(unix.SYS_RECVMMSG, fd, uintptr(unsafe.Pointer(&b.in[0])), batchSize, unix.MSG_DONTWAIT, 0, 0)
		switch e {
		case 0:
			b.got = int(n)
			return true
		case unix.EINTR:
		case unix.EAGAIN:
			return false
		default: // an ICMP error about an earlier reply
			return true
		}
	}
}

// Packet is the i-th datagram and its source. A datagram that was too long is empty.
func (b *Batch) Packet(i int) ([]byte, netip.AddrPort) {
	n := b.in[i].n
	if b.in[i].hdr.Flags&unix.MSG_TRUNC != 0 || n > batchIn {
		n = 0
	}
	return b.bufs[i][:n], addrPort(&b.peers[i])
}

// addrPort reads a socket address of either family.
func addrPort(p *unix.RawSockaddrInet6) netip.AddrPort {
	port := p.Port<<8 | p.Port>>8
	if p.Family == unix.AF_INET {
		p4 := (*unix.RawSockaddrInet4)(unsafe.Pointer(p))
		return netip.AddrPortFrom(netip.AddrFrom4(p4.Addr), port)
	}
	ip := netip.AddrFrom16(p.Addr).Unmap()
	if ip.Is6() && ip.IsLinkLocalUnicast() {
		ip = ip.WithZone(strconv.Itoa(int(p.Scope_id)))
	}
	return netip.AddrPortFrom(ip, port)
}

// Room is an empty slice for the next reply.
func (b *Batch) Room() []byte {
	if len(b.arena)-b.used < MaxReply || b.sends == batchSize {
		b.Flush()
	}
	return b.arena[b.used:b.used:len(b.arena)]
}

// Reply queues msg, which was written into Room, as the reply to the i-th datagram.
func (b *Batch) Reply(i int, msg []byte) {
	if len(msg) == 0 {
		return
	}
	v := &b.iovOut[b.sends]
	v.Base = &msg[0]
	v.SetLen(len(msg))
	h := &b.out[b.sends].hdr
	h.Name, h.Namelen = b.in[i].hdr.Name, b.in[i].hdr.Namelen
	b.sends++
	b.used += len(msg)
}

// Return is the way back to the source of a datagram, for a reply that is not ready yet.
type Return struct {
	raw  controller
	peer unix.RawSockaddrInet6
	size uint32
}

// Return is the way back to the source of the i-th datagram.
func (b *Batch) Return(i int) Return { return Return{b.raw, b.peers[i], b.in[i].hdr.Namelen} }

// Send sends msg, from any goroutine and without blocking: a full buffer drops msg, as a full network does. Control does not
// wait for a Flush that waits for room, as Write would.
func (r *Return) Send(msg []byte) {
	_ = r.raw.Control(func(fd uintptr) {
		_, _, _ = unix.RawSyscall6(unix.SYS_SENDTO, fd, uintptr(unsafe.Pointer(&msg[0])), uintptr(len(msg)), unix.MSG_DONTWAIT,
			uintptr(unsafe.Pointer(&r.peer)), uintptr(r.size))
	})
}

// Flush sends the queued replies.
func (b *Batch) Flush() {
	if b.sends > 0 {
		b.done = 0
		_ = b.write(b.send)
	}
	b.sends, b.used = 0, 0
}

func (b *Batch) sendmmsg(fd uintptr) bool {
	for b.done < b.sends {
		n, _, e := unix.RawSyscall6(unix.SYS_SENDMMSG, fd, uintptr(unsafe.Pointer(&b.out[b.done])), uintptr(b.sends-b.done), 0, 0, 0)
		switch e {
		case 0:
			b.done += int(n)
		case unix.EINTR:
		case unix.EAGAIN:
			return false
		default: // this reply cannot be sent
			b.done++
		}
	}
	return true
}
