// Package portshare has the parts with which one TCP port serves several protocols, told apart by a connection's first byte.
package portshare

import (
	"context"
	"net"
)

// TLSRecord is the first byte of a TLS client's hello.
const TLSRecord = 0x16

// Unread returns c as it was before its first byte was read.
func Unread(c net.Conn, first byte) net.Conn { return &prefixConn{Conn: c, prefix: []byte{first}} }

type prefixConn struct {
	net.Conn
	prefix []byte
}

// Read returns the prefix first.
func (c *prefixConn) Read(p []byte) (int, error) {
	if len(c.prefix) > 0 {
		n := copy(p, c.prefix)
		c.prefix = c.prefix[n:]
		return n, nil
	}
	return c.Conn.Read(p)
}

// Listener is a net.Listener for connections that the port's owner has accepted.
type Listener struct {
	addr  net.Addr
	conns chan net.Conn
	ctx   context.Context
	close context.CancelFunc
}

// NewListener returns one that also closes when ctx ends.
func NewListener(ctx context.Context, addr net.Addr) *Listener {
	l := &Listener{addr: addr, conns: make(chan net.Conn)}
	l.ctx, l.close = context.WithCancel(ctx)
	return l
}

// Context ends when the listener is closed.
func (l *Listener) Context() context.Context { return l.ctx }

// Offer passes c to Accept; false when the listener is closed.
func (l *Listener) Offer(c net.Conn) bool {
	select {
	case l.conns <- c:
		return true
	case <-l.ctx.Done():
		return false
	}
}

// Accept waits for Offer.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close ends Accept and Offer.
func (l *Listener) Close() error {
	l.close()
	return nil
}

// Addr is that of the shared port.
func (l *Listener) Addr() net.Addr { return l.addr }
