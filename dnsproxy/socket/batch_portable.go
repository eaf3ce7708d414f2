//go:build !linux || portable

package socket

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
)

// Batch holds one datagram at a time, because only Linux reads several in one system call. It is for one goroutine.
type Batch struct {
	back Return
	n    int
	in   [batchIn + 1]byte // the last byte reveals a datagram that is too long
	out  [MaxReply]byte
}

// NewBatch makes the batch of a socket.
func NewBatch(conn *net.UDPConn) (*Batch, error) { return &Batch{back: Return{conn: conn}}, nil }

// Read waits for datagrams and returns their number. After an error the socket is closed, or its deadline has passed.
func (b *Batch) Read() (n int, err error) {
	b.n, b.back.peer, err = b.back.conn.ReadFromUDPAddrPort(b.in[:])
	switch {
	case err == nil:
		return 1, nil
	case errors.As(err, new(syscall.Errno)): // an ICMP error about an earlier reply
		return 0, nil
	}
	return 0, err
}

// Packet is the datagram and its source. A datagram that was too long is empty.
func (b *Batch) Packet(int) ([]byte, netip.AddrPort) {
	src := netip.AddrPortFrom(b.back.peer.Addr().Unmap(), b.back.peer.Port())
	if b.n > batchIn {
		return nil, src
	}
	return b.in[:b.n], src
}

// Room is an empty slice for the next reply.
func (b *Batch) Room() []byte { return b.out[:0] }

// Reply sends msg as the reply to the datagram.
func (b *Batch) Reply(_ int, msg []byte) {
	if len(msg) > 0 {
		b.back.Send(msg)
	}
}

// Flush has nothing to do, since Reply queues nothing.
func (b *Batch) Flush() {}

// Return is the way back to the source of a datagram, for a reply that is not ready yet.
type Return struct {
	conn *net.UDPConn
	peer netip.AddrPort
}

// Return is the way back to the source of the datagram.
func (b *Batch) Return(int) Return { return b.back }

// Send sends msg, from any goroutine. It does not wait on macOS, which drops a datagram for which it has no room.
func (r *Return) Send(msg []byte) { _, _ = r.conn.WriteToUDPAddrPort(msg, r.peer) }
