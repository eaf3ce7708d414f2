//go:build !linux || portable

package socket

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
)

// Lines are UDP sockets for queries to other servers. Each query has a new socket, and a goroutine that reads it.
type Lines struct {
	running context.Context // ends with Run
	end     context.CancelFunc

	mu      sync.Mutex // keeps a reader from starting once Run waits for them
	readers sync.WaitGroup
}

// Line is a socket that is connected to one server.
type Line struct {
	all     *Lines
	conn    *net.UDPConn
	got     func([]byte, error)
	watched bool // it has a reader; guarded by Lines.mu
}

// NewLines makes an empty set of lines.
func NewLines() (*Lines, error) {
	s := new(Lines)
	s.running, s.end = context.WithCancel(context.Background())
	return s, nil
}

// Run waits until ctx ends. Then it closes the lines that are still open and gives them an error.
func (s *Lines) Run(ctx context.Context) error {
	<-ctx.Done()
	s.mu.Lock()
	s.end()
	s.mu.Unlock()
	s.readers.Wait()
	return nil
}

// Open makes a line to a server. The system chooses what from lacks. From the first Send until the line is closed, got is
// called for each datagram and for an error; the datagram is valid until it returns.
func (s *Lines) Open(from, to netip.AddrPort, got func(datagram []byte, err error)) (*Line, error) {
	conn, err := net.DialUDP("udp", net.UDPAddrFromAddrPort(from), net.UDPAddrFromAddrPort(to))
	if err != nil {
		return nil, withoutAddrs(err)
	}
	return &Line{all: s, conn: conn, got: got}, nil
}

// Reply is to.Send(msg).
func (s *Lines) Reply(to Return, msg []byte) { to.Send(msg) }

// Send sends a datagram.
func (l *Line) Send(datagram []byte) error {
	if err := l.all.watch(l); err != nil {
		return err
	}
	_, err := l.conn.Write(datagram)
	return withoutAddrs(err)
}

func (s *Lines) watch(l *Line) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running.Err() != nil {
		return net.ErrClosed
	}
	if !l.watched {
		l.watched = true
		s.readers.Go(l.read)
	}
	return nil
}

func (l *Line) read() {
	stop := context.AfterFunc(l.all.running, l.Close)
	buf := make([]byte, lineIn)
	for {
		n, err := l.conn.Read(buf)
		if errors.Is(err, net.ErrClosed) {
			break
		}
		l.got(buf[:n], withoutAddrs(err))
	}
	if !stop() { // Run has closed the line, and its owner still waits
		l.got(nil, net.ErrClosed)
	}
}

// Close closes the line. Closing twice is no error.
func (l *Line) Close() { _ = l.conn.Close() }

// withoutAddrs unwraps a net.OpError, whose random port would make each failure of an upstream look like a new one.
func withoutAddrs(err error) error { return cmp.Or(errors.Unwrap(err), err) }
