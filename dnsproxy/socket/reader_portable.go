//go:build !linux || portable

package socket

import (
	"net"
	"time"
)

// Reader serves one UDP socket.
type Reader struct{ conn *net.UDPConn }

func newReader(conn *net.UDPConn) (*Reader, error) { return &Reader{conn}, nil }

func (r *Reader) close() { _ = r.conn.Close() }

// Serve calls handle for each batch of n datagrams, until the reader is stopped or its binding is closed.
func (r *Reader) Serve(_ *Lines, handle func(b *Batch, n int)) {
	b := &Batch{back: Return{conn: r.conn}}
	for {
		n, err := b.Read()
		if err != nil {
			return
		}
		handle(b, n)
	}
}

// Stop ends Serve and leaves further datagrams in the socket. Replies can still be sent.
func (r *Reader) Stop() { _ = r.conn.SetReadDeadline(time.Unix(1, 0)) }
