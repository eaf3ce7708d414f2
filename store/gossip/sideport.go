package gossip

import (
	"context"
	"io"
	"net"
	"time"

	"berth/store/internal/portshare"
)

const firstByteLimit = 10 * time.Second

// Dial connects to another member's gossip port.
func (p *Pool) Dial(ctx context.Context, addr string) (net.Conn, error) { return p.net.dial(ctx, addr) }

// ListenTLS returns the connections to the gossip port that begin with a TLS handshake. Call it once, before Run.
func (p *Pool) ListenTLS() net.Listener {
	p.net.side = portshare.NewListener(p.net.ctx, p.net.tcp.Addr())
	return p.net.side
}

// route passes a new connection to memberlist or to the side listener. One that sends nothing is a call of the monitor.
// No message of memberlist begins like TLS: its types end at 13, apart from 244.
func (n *network) route(c net.Conn) {
	defer context.AfterFunc(n.ctx, func() { _ = c.Close() })()
	first := make([]byte, 1)
	_ = c.SetReadDeadline(time.Now().Add(firstByteLimit))
	if _, err := io.ReadFull(c, first); err != nil {
		_ = c.Close()
		return
	}
	_ = c.SetReadDeadline(time.Time{})
	whole := portshare.Unread(c, first[0])
	if first[0] == portshare.TLSRecord && n.side != nil {
		if !n.side.Offer(whole) {
			_ = c.Close()
		}
		return
	}
	select {
	case n.streams <- whole:
	case <-n.ctx.Done():
		_ = c.Close()
	}
}
