package socket

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"syscall"
)

// Adopt makes a Binding of the sockets that an earlier Listen has bound to addr, perhaps in another
// process. It closes files.
func Adopt(addr string, files []*os.File) (*Binding, error) {
	b := &Binding{Asked: addr}
	complete := true
	for _, f := range files {
		complete = b.adopt(f) && complete
		f.Close()
	}
	var err error
	if b.Addr, err = netip.ParseAddrPort(addr); err != nil || !complete || b.TCP == nil || b.UDP == nil {
		b.Close()
		return nil, fmt.Errorf("the sockets of %s are not one for TCP and some for UDP", addr)
	}
	if b.Acceptor, err = newAcceptor(b.TCP); err != nil {
		b.Close()
		return nil, fmt.Errorf("the sockets of %s: %w", addr, err)
	}
	return b, nil
}

func (b *Binding) adopt(f *os.File) bool {
	if c, err := net.FilePacketConn(f); err == nil {
		if udp, ok := c.(*net.UDPConn); ok {
			b.UDP = append(b.UDP, udp)
			return true
		}
		c.Close()
	}
	l, err := net.FileListener(f)
	if err != nil {
		return false
	}
	tcp, ok := l.(*net.TCPListener)
	if !ok || b.TCP != nil {
		l.Close()
		return false
	}
	b.TCP = tcp
	return true
}

// Conns are all sockets of the binding, before OpenReaders.
func (b *Binding) Conns() []syscall.Conn {
	conns := []syscall.Conn{b.TCP}
	for _, u := range b.UDP {
		conns = append(conns, u)
	}
	return conns
}
