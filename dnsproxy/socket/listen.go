// Package socket binds DNS addresses, UDP and TCP together, and moves many datagrams at once.
package socket

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"

	"berth/internal/host/sockets"

	"golang.org/x/sys/unix"
)

// Binding is one address with its sockets: TCP, and several UDP sockets that share the port.
type Binding struct {
	Asked string // as configured
	Addr  netip.AddrPort
	UDP   []*net.UDPConn
	TCP   *net.TCPListener

	Acceptor *Acceptor // of TCP
	Readers  []*Reader // in place of UDP, after OpenReaders
}

// MaxReply is the largest reply over UDP that a Batch has room for.
const MaxReply = 16384

// Incoming stands for the listener in the result of Acceptor.Wait.
const Incoming = -1

const (
	batchIn = 2048 // longer datagrams are no queries
	lineIn  = 4096 // a line cuts longer datagrams

	// socketBuffer holds the queries of a short pause, and the replies to clients that are gone: the system looks for
	// these for 3 s.
	socketBuffer = 4 << 20
)

// Listen binds addr. The TCP socket is bound first: it keeps a second daemon out, which could share the UDP port.
func Listen(addr string) (*Binding, error) {
	if _, err := netip.ParseAddrPort(addr); err != nil {
		return nil, fmt.Errorf("dns listen address %q: use ip:port", addr)
	}
	var last error
	for range 20 { // with port 0, the port that the system chose for TCP may be in use for UDP
		b, again, err := tryListen(addr)
		if err == nil {
			return b, nil
		}
		if last = err; !again {
			break
		}
	}
	return nil, last
}

func tryListen(addr string) (b *Binding, again bool, err error) {
	want := netip.MustParseAddrPort(addr)
	lc := net.ListenConfig{KeepAlive: -1} // idle connections are closed sooner, and it costs four system calls
	l, err := lc.Listen(context.Background(), network("tcp", want), addr)
	if err != nil {
		return nil, false, bindError{"tcp", addr, err}
	}
	b = &Binding{Asked: addr, TCP: l.(*net.TCPListener)}
	b.Addr = netip.AddrPortFrom(want.Addr(), uint16(l.Addr().(*net.TCPAddr).Port))
	if b.Acceptor, err = newAcceptor(b.TCP); err != nil {
		b.Close()
		return nil, false, bindError{"tcp", addr, err}
	}
	for range readers() {
		c, err := lc.ListenPacket(context.Background(), network("udp", want), b.Addr.String())
		if err != nil {
			b.Close()
			return nil, want.Port() == 0, bindError{"udp", b.Addr.String(), err}
		}
		u := c.(*net.UDPConn)
		b.UDP = append(b.UDP, u)
		growBuffers(u)
		if lc.Control == nil { // the first socket does not share the port, so that binding fails if another program has it
			if raw, err := u.SyscallConn(); err == nil {
				_ = reusePort("", "", raw)
			}
			lc.Control = reusePort
		}
	}
	return b, false, nil
}

// network is proto for one family, so that an IPv6 socket does not take the IPv4 port as well.
func network(proto string, ap netip.AddrPort) string {
	if ap.Addr().Is4() {
		return proto + "4"
	}
	return proto + "6"
}

// Close closes all sockets. Closing twice is no error.
func (b *Binding) Close() error {
	var first error
	if b.Acceptor != nil {
		first = b.Acceptor.Close()
	} else if b.TCP != nil {
		first = b.TCP.Close()
	}
	for _, u := range b.UDP {
		if err := u.Close(); first == nil {
			first = err
		}
	}
	for _, r := range b.Readers {
		r.close()
	}
	if errors.Is(first, net.ErrClosed) {
		return nil
	}
	return first
}

// bindError looks for the program that holds a port only when the text is needed: the search goes through all processes.
type bindError struct {
	proto, addr string
	error
}

func (e bindError) Unwrap() error { return e.error }

// Error names the address, the reason and the remedy.
func (e bindError) Error() string {
	ap, _ := netip.ParseAddrPort(e.addr)
	text := sockets.Explain(e.error, "dns", e.proto, ap.Addr().String(), int(ap.Port())).Error()
	if errors.Is(e.error, syscall.EADDRINUSE) {
		text += ": stop that program or give dns another address"
	}
	return text
}

// OpenReaders moves the sockets from UDP to Readers. An error closes b.
func (b *Binding) OpenReaders() error {
	for _, conn := range b.UDP {
		r, err := newReader(conn)
		if err != nil {
			_ = b.Close()
			return bindError{"udp", b.Addr.String(), err}
		}
		b.Readers = append(b.Readers, r)
	}
	b.UDP = nil
	return nil
}

// takeSocket closes conn, which is the only way to get its socket out of Go's poller. The socket stays non-blocking.
func takeSocket(conn interface {
	syscall.Conn
	io.Closer
}) (dup int, err error) {
	defer func() { _ = conn.Close() }()
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	closed := raw.Control(func(fd uintptr) { dup, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) })
	return dup, cmp.Or(closed, os.NewSyscallError("fcntl", err))
}
