package ports

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/hostnet"
)

var errCut = errors.New("link is cut")

// dropDial dials unless drop says that the link is cut; connections die when it is cut later.
func dropDial(d hostnet.Network, drop func(addr string) bool) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		for drop(addr) { // packets vanish: no refusal comes back, and TCP tries again
			if backoff.Sleep(ctx, 100*time.Millisecond) != nil {
				return nil, errCut
			}
		}
		c, err := d.DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		return &cutConn{Conn: c, cut: func() bool { return drop(addr) }, closed: make(chan struct{})}, nil
	}
}

// cutConn loses all data while its link is cut, as a partition does.
type cutConn struct {
	net.Conn
	cut    func() bool
	once   sync.Once
	closed chan struct{}
}

// Close ends a Read that waits for the link.
func (c *cutConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// Write loses p while the link is cut.
func (c *cutConn) Write(p []byte) (int, error) {
	if c.cut() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// Read returns nothing while the link is cut.
func (c *cutConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	for n > 0 && c.cut() { // TCP would retransmit after the cut heals
		select {
		case <-c.closed:
			return 0, net.ErrClosed
		case <-time.After(10 * time.Millisecond):
		}
	}
	return n, err
}
