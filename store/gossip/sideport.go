package gossip

import (
	"bytes"
	"context"
	"io"
	"net"
	"time"
)

// The TCP port also takes TLS, for requests between agents. The first byte tells the two apart: memberlist's message
// types end at 13, apart from 244.
const (
	tlsHandshake   = 22
	firstByteLimit = 10 * time.Second
)

// Dial connects to another member's gossip port.
func (p *Pool) Dial(ctx context.Context, addr string) (net.Conn, error) { return p.net.dial(ctx, addr) }

// ListenTLS returns the connections to the gossip port that begin with a TLS handshake. Call it once, before Run.
func (p *Pool) ListenTLS() net.Listener {
	l := &sideListener{addr: p.net.tcp.Addr(), conns: make(chan net.Conn)}
	l.ctx, l.close = context.WithCancel(p.net.ctx)
	p.net.side = l
	return l
}

// route passes a new connection to memberlist or to the side listener. One that sends nothing is a call of the monitor.
func (n *network) route(c net.Conn) {
	defer context.AfterFunc(n.ctx, func() { _ = c.Close() })()
	first := make([]byte, 1)
	_ = c.SetReadDeadline(time.Now().Add(firstByteLimit))
	if _, err := io.ReadFull(c, first); err != nil {
		_ = c.Close()
		return
	}
	_ = c.SetReadDeadline(time.Time{})
	ctx, to := n.ctx, n.streams
	if first[0] == tlsHandshake && n.side != nil {
		ctx, to = n.side.ctx, n.side.conns
	}
	select {
	case to <- replayed{c, io.MultiReader(bytes.NewReader(first), c)}:
	case <-ctx.Done():
		_ = c.Close()
	}
}

// replayed is a connection with the byte that route has read.
type replayed struct {
	net.Conn
	whole io.Reader
}

func (c replayed) Read(p []byte) (int, error) { return c.whole.Read(p) }

type sideListener struct {
	addr  net.Addr
	conns chan net.Conn
	ctx   context.Context
	close context.CancelFunc
}

func (l *sideListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (l *sideListener) Close() error   { l.close(); return nil }
func (l *sideListener) Addr() net.Addr { return l.addr }
