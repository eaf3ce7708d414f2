package main

import (
	"errors"
	"net/netip"

	"berth/dnsproxy/wire"

	"golang.org/x/sys/unix"
)

// conn is a socket of a client, outside Go's poller.
type conn struct {
	fd       int // -1: closed
	tcp      bool
	inFlight int
	used     int // queries sent since open
	have     int // bytes of an incomplete message in buf
	buf      [8192]byte
}

func (c *conn) open(from netip.Addr, to netip.AddrPort) (err error) {
	kind := unix.SOCK_DGRAM
	if c.tcp {
		kind = unix.SOCK_STREAM
	}
	if c.fd, err = unix.Socket(unix.AF_INET, kind|unix.SOCK_CLOEXEC, 0); err != nil {
		return err
	}
	if c.tcp {
		err = errors.Join(
			unix.SetsockoptInt(c.fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1),
			unix.SetsockoptLinger(c.fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})) // TIME-WAIT would use up the ports
	}
	err = errors.Join(err, unix.Bind(c.fd, &unix.SockaddrInet4{Addr: from.As4()}))
	err = errors.Join(err, unix.Connect(c.fd, &unix.SockaddrInet4{Addr: to.Addr().As4(), Port: int(to.Port())}))
	return errors.Join(err, unix.SetNonblock(c.fd, true))
}

func (c *conn) close() {
	if c.fd >= 0 {
		_ = unix.Close(c.fd)
	}
	c.fd, c.inFlight, c.used, c.have = -1, 0, 0, 0
}

// send sends a query with another ID.
func (c *conn) send(id uint16, query []byte) error {
	packet := make([]byte, 0, 512)
	if c.tcp {
		packet = wire.Put16(packet, uint16(len(query)))
	}
	c.inFlight++
	c.used++
	_, err := unix.Write(c.fd, append(wire.Put16(packet, id), query[2:]...))
	return err
}

// receive hands over the responses that have arrived. What is in flight on a broken socket is lost.
func (c *conn) receive(got func(response []byte)) {
	for more := true; more; more = !c.tcp && c.inFlight > 0 {
		n, err := unix.Read(c.fd, c.buf[c.have:])
		switch {
		case err == unix.EAGAIN || err == unix.EINTR:
			return
		case n <= 0:
			c.close()
		case c.tcp:
			c.split(c.buf[:c.have+n], got)
		default:
			c.inFlight--
			got(c.buf[:n])
		}
	}
}

// split hands over the complete messages of a TCP stream, and keeps the rest.
func (c *conn) split(data []byte, got func(response []byte)) {
	for len(data) >= 2 {
		end := 2 + int(wire.Get16(data, 0))
		if end > len(data) {
			break
		}
		c.inFlight--
		got(data[2:end])
		data = data[end:]
	}
	c.have = copy(c.buf[:], data)
}
