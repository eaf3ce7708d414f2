package memnet

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"berth/internal/backoff"
)

// synTries is how often Linux sends a SYN, first after a pause of one second.
const synTries = 7

type listener struct {
	socket
	backlog []*conn
}

// Listen opens a TCP port.
func (p *Process) Listen(_ context.Context, network, addr string) (net.Listener, error) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	at, err := freeAddr(p, p.net.listeners, network, addr)
	if err != nil {
		return nil, err
	}
	l := new(listener)
	l.open(p, l, at)
	p.net.listeners[at] = l
	return l, nil
}

func (l *listener) close() {
	delete(l.net.listeners, l.local)
	l.release()
	for _, c := range l.backlog {
		if !c.closed {
			c.close()
		}
	}
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.local) }

func (l *listener) Accept() (net.Conn, error) {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	if err := l.await(func() bool { return len(l.backlog) > 0 }); err != nil {
		return nil, opError("accept", "tcp", err)
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

// DialContext connects to ip:port, which takes a round trip, and both directions of the link.
func (p *Process) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(addr)
	for try := 0; err == nil && try < synTries; try++ {
		var c *conn
		if c, err = p.handshake(ctx, to); c != nil {
			return c, nil
		} else if err == nil {
			err = backoff.Sleep(ctx, time.Second<<try)
		}
	}
	if err == nil {
		err = syscall.ETIMEDOUT
	}
	return nil, &net.OpError{Op: "dial", Net: network, Addr: net.TCPAddrFromAddrPort(to), Err: err}
}

// handshake returns neither a connection nor an error if a packet is lost.
func (p *Process) handshake(ctx context.Context, to netip.AddrPort) (*conn, error) {
	n := p.net
	n.mu.Lock()
	roundTrip := n.transit(p.ip, to.Addr()) + n.transit(to.Addr(), p.ip)
	n.mu.Unlock()
	if err := backoff.Sleep(ctx, roundTrip); err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[to]
	switch {
	case p.dead:
		return nil, net.ErrClosed
	case n.lost(p.ip, to.Addr()), n.lost(to.Addr(), p.ip),
		slices.ContainsFunc(n.faults[route{p.ip, to.Addr()}], func(l *Link) bool { return l.NoConnect }):
		return nil, nil
	case l == nil, slices.ContainsFunc(n.faults[route{p.ip, to.Addr()}], func(l *Link) bool { return l.Refuse }):
		return nil, syscall.ECONNREFUSED
	}
	near, far := new(conn), new(conn)
	near.open(p, near, p.ephemeral())
	far.open(l.owner, far, to)
	near.peer, far.peer = far, near
	l.backlog = append(l.backlog, far)
	l.changed.Broadcast()
	return near, nil
}
