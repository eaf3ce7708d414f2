package sockets

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// quickBytes is the most that a quickConn moves in one system call.
const quickBytes = 64 << 10

// quickConn is a connection whose reads and writes cost little when they need not wait. A request sets several deadlines;
// here only a call that waits starts a timer. The Go scheduler is not told about short system calls that never block: it would
// wake other threads for them.
type quickConn struct {
	net.Conn
	in, out direction
}

// direction is the state of reading, or of writing.
type direction struct {
	op   string
	call func(uintptr, []byte) (int, error)    // ReadNow or WriteNow
	poll func(try func(fd uintptr) bool) error // of syscall.RawConn
	set  func(time.Time) error                 // the socket's deadline
	try  func(fd uintptr) bool                 // move, made once

	busy  sync.Mutex // held by a Read or Write; guards buf and the result of move
	buf   []byte
	n     int
	errno error

	mu       sync.Mutex // guards deadline, and changes of waiting
	deadline time.Time
	waiting  bool // the socket has the deadline
}

// Quick makes the reads and writes of a socket cheaper. It returns other connections as they are.
func Quick(conn net.Conn) net.Conn {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return conn
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return conn
	}
	c := &quickConn{Conn: conn}
	c.in = direction{op: "read", call: ReadNow, poll: raw.Read, try: c.in.move, set: conn.SetReadDeadline}
	c.out = direction{op: "write", call: WriteNow, poll: raw.Write, try: c.out.move, set: conn.SetWriteDeadline}
	return c
}

func (c *quickConn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	c.in.busy.Lock()
	defer c.in.busy.Unlock()
	n, err := c.in.run(p)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

func (c *quickConn) Write(p []byte) (n int, err error) {
	c.out.busy.Lock()
	defer c.out.busy.Unlock()
	for n < len(p) && err == nil {
		var more int
		more, err = c.out.run(p[n:])
		n += more
	}
	return n, err
}

func (c *quickConn) SetReadDeadline(t time.Time) error  { return c.in.setDeadline(t) }
func (c *quickConn) SetWriteDeadline(t time.Time) error { return c.out.setDeadline(t) }
func (c *quickConn) SetDeadline(t time.Time) error {
	return errors.Join(c.in.setDeadline(t), c.out.setDeadline(t))
}

func (d *direction) setDeadline(t time.Time) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.deadline = t; d.waiting {
		return d.set(t)
	}
	return nil
}

// run moves some bytes of p, and waits until the socket is ready for that.
func (d *direction) run(p []byte) (int, error) {
	d.mu.Lock()
	deadline := d.deadline
	d.mu.Unlock()
	if !deadline.IsZero() && time.Until(deadline) <= 0 {
		return 0, os.ErrDeadlineExceeded
	}
	d.buf = p[:min(len(p), quickBytes)]
	err := d.poll(d.try)
	d.buf = nil
	if d.waiting {
		d.mu.Lock()
		d.waiting = false
		_ = d.set(time.Time{})
		d.mu.Unlock()
	}
	if err == nil {
		err = d.errno
	}
	if err != nil {
		return 0, &net.OpError{Op: d.op, Err: err}
	}
	return d.n, nil
}

// move makes the system call. It returns false when the caller has to wait.
func (d *direction) move(fd uintptr) bool {
	if d.n, d.errno = d.call(fd, d.buf); d.errno != syscall.EAGAIN {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.waiting = true
	_ = d.set(d.deadline)
	return false
}
