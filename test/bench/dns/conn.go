//go:build linux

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
	udp      datagrams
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

// send sends a query with another ID; over UDP at the next flush.
func (c *conn) send(id uint16, query []byte) error {
	framed := wire.Put16(make([]byte, 0, 512), uint16(len(query)))
	framed = append(wire.Put16(framed, id), query[2:]...)
	c.inFlight++
	c.used++
	if !c.tcp {
		c.udp.queue(framed[2:])
		return nil
	}
	_, err := unix.Write(c.fd, framed)
	return err
}

func (c *conn) flush() error { return c.udp.flush(c.fd) }

// receive hands over the responses that have arrived. What is in flight on a broken socket is lost.
func (c *conn) receive(got func(response []byte)) {
	if !c.tcp {
		n, _ := c.udp.receive(c.fd, got) // the queries count as lost
		c.inFlight -= n
		return
	}
	if n, err := unix.Read(c.fd, c.buf[c.have:]); n > 0 {
		c.split(c.buf[:c.have+n], got)
	} else if err != unix.EAGAIN {
		c.close()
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
