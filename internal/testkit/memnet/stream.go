package memnet

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"syscall"
	"time"
)

// The timers of Linux's TCP, and the keep-alive period that Go sets.
const (
	minRetransmit = 200 * time.Millisecond
	maxRetransmit = 2 * time.Minute
	retransmits   = 15
	keepAlive     = 15 * time.Second
)

// segment is one write, the end of a stream, or with neither a keep-alive.
type segment struct {
	data []byte
	end  error // what the peer reads from then on
	due  time.Time
}

// conn is one end of a TCP connection.
type conn struct {
	socket
	peer *conn

	received bytes.Buffer
	end      error // of reading, once received is empty
	broken   bool  // writes fail

	inFlight []segment
	losses   int // of the first segment in flight
	arrival  *time.Timer
}

func (c *conn) LocalAddr() net.Addr  { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr { return net.TCPAddrFromAddrPort(c.peer.local) }

func (c *conn) Read(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if err := c.await(func() bool { return c.received.Len() > 0 || c.end != nil }); err != nil {
		return 0, opError("read", "tcp", err)
	}
	if c.received.Len() == 0 {
		return 0, c.end
	}
	return c.received.Read(b)
}

func (c *conn) Write(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	err := c.usable(c.writeDeadline)
	if err == nil && c.broken {
		err = syscall.EPIPE
	}
	if err != nil {
		return 0, opError("write", "tcp", err)
	}
	c.send(segment{data: bytes.Clone(b)})
	return len(b), nil
}

func (c *conn) close() {
	c.release()
	if c.net.powered[c.local.Addr()] {
		c.send(segment{end: io.EOF})
	} else {
		c.vanish()
	}
}

// vanish drops what is in flight. The peer finds out by its next write or keep-alive.
func (c *conn) vanish() {
	c.inFlight, c.losses = nil, 0
	c.net.after(keepAlive, func() { c.peer.send(segment{}) })
}

func (c *conn) send(s segment) {
	transit := c.net.transit(c.local.Addr(), c.peer.local.Addr())
	s.due = time.Now().Add(transit)
	c.inFlight = append(c.inFlight, s)
	if c.arrival == nil {
		c.arrival = c.net.after(transit, c.deliver)
	} else if len(c.inFlight) == 1 {
		c.arrival.Reset(transit)
	}
}

// deliver hands the peer the segments that are due, in order: one that is lost holds up the rest. They count as
// one packet, since TCP merges the writes that wait.
func (c *conn) deliver() {
	if len(c.inFlight) == 0 || c.closed && c.peer.closed {
		return
	}
	from, to := c.local.Addr(), c.peer.local.Addr()
	if c.net.lost(from, to) || slices.ContainsFunc(c.net.faults[route{from, to}], func(l *Link) bool { return l.Stall }) {
		c.retransmit()
		return
	}
	for c.losses = 0; len(c.inFlight) > 0; c.inFlight = c.inFlight[1:] {
		if wait := time.Until(c.inFlight[0].due); wait > 0 {
			c.arrival.Reset(wait)
			return
		}
		c.peer.receive(c.inFlight[0])
	}
}

func (c *conn) retransmit() {
	if c.losses == retransmits {
		c.finish(opError("read", "tcp", syscall.ETIMEDOUT))
		c.vanish()
		return
	}
	c.arrival.Reset(min(minRetransmit<<c.losses, maxRetransmit))
	c.losses++
}

func (c *conn) receive(s segment) {
	switch {
	case s.end != nil:
		c.finish(s.end)
	case c.closed || c.broken:
		c.send(segment{end: opError("read", "tcp", syscall.ECONNRESET)})
	default:
		c.received.Write(s.data)
		c.changed.Broadcast()
	}
}

func (c *conn) finish(end error) {
	if c.end == nil {
		c.end = end
	}
	c.broken = c.broken || !errors.Is(end, io.EOF)
	c.changed.Broadcast()
}
