package memnet

import (
	"bytes"
	"context"
	"net"
	"net/netip"
)

type packet struct {
	data []byte
	from netip.AddrPort
}

type packetConn struct {
	socket
	received []packet
}

// ListenPacket opens a UDP socket.
func (p *Process) ListenPacket(_ context.Context, network, addr string) (net.PacketConn, error) {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	at, err := freeAddr(p, p.net.datagrams, network, addr)
	if err != nil {
		return nil, err
	}
	c := new(packetConn)
	c.open(p, c, at)
	p.net.datagrams[at] = c
	return c, nil
}

func (c *packetConn) close() {
	delete(c.net.datagrams, c.local)
	c.release()
}

func (c *packetConn) LocalAddr() net.Addr { return net.UDPAddrFromAddrPort(c.local) }

func (c *packetConn) ReadFrom(b []byte) (int, net.Addr, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if err := c.await(func() bool { return len(c.received) > 0 }); err != nil {
		return 0, nil, opError("read", "udp", err)
	}
	first := c.received[0]
	c.received = c.received[1:]
	return copy(b, first.data), net.UDPAddrFromAddrPort(first.from), nil
}

func (c *packetConn) WriteTo(b []byte, addr net.Addr) (int, error) {
	n := c.net
	n.mu.Lock()
	defer n.mu.Unlock()
	to, err := netip.ParseAddrPort(addr.String())
	if err == nil {
		err = c.usable(c.writeDeadline)
	}
	if err != nil {
		return 0, opError("write", "udp", err)
	}
	sent := packet{bytes.Clone(b), c.local}
	n.after(n.transit(c.local.Addr(), to.Addr()), func() {
		if peer := n.datagrams[to]; peer != nil && !n.lost(c.local.Addr(), to.Addr()) {
			peer.received = append(peer.received, sent)
			peer.changed.Broadcast()
		}
	})
	return len(b), nil
}
