//go:build !linux || portable

package socket

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// Acceptor accepts TCP connections as bare descriptors. It is for one goroutine, except Close.
type Acceptor struct {
	tcp  *net.TCPListener
	next *net.TCPConn // Wait accepts it, because package net has no other way to wait for a listener
}

func newAcceptor(tcp *net.TCPListener) (*Acceptor, error) { return &Acceptor{tcp: tcp}, nil }

// Wait returns Incoming when Accept has work. After Close, the error is net.ErrClosed.
func (a *Acceptor) Wait() (ready []int, err error) {
	if a.next == nil {
		if a.next, err = a.tcp.AcceptTCP(); err != nil {
			return nil, err
		}
	}
	return []int{Incoming}, nil
}

// SetDeadline makes Wait return os.ErrDeadlineExceeded from t on; the zero value is never.
func (a *Acceptor) SetDeadline(t time.Time) { _ = a.tcp.SetDeadline(t) }

// Accept returns a non-blocking connection, which the caller closes, or syscall.EAGAIN.
func (a *Acceptor) Accept() (fd int, src netip.AddrPort, err error) {
	conn := a.next
	if conn == nil {
		return 0, src, syscall.EAGAIN
	}
	a.next = nil
	peer, _ := conn.RemoteAddr().(*net.TCPAddr) // macOS may not name a client that has left already
	fd, err = takeSocket(conn)
	return fd, peer.AddrPort(), err
}

// Watch always fails, so that the caller gives the connection a goroutine.
func (a *Acceptor) Watch(fd int) error { return errors.ErrUnsupported }

// Unwatch has nothing to undo.
func (a *Acceptor) Unwatch(fd int) {}

// Close closes the listener and ends Wait. Accepted connections stay open.
func (a *Acceptor) Close() error { return a.tcp.Close() }
