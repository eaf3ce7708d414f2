package memnet

import (
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// Process owns sockets at one address. It implements hostnet.Network.
type Process struct {
	net     *Net
	ip      netip.Addr
	sockets map[closer]struct{}
	dead    bool
}

// closer is a socket that can be closed while Net.mu is held.
type closer interface{ close() }

// Process returns the process that runs at an address. If there is none, it powers the host on and starts one.
func (n *Net) Process(ip netip.Addr) *Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.processes[ip] == nil {
		n.processes[ip], n.powered[ip] = &Process{net: n, ip: ip, sockets: map[closer]struct{}{}}, true
	}
	return n.processes[ip]
}

// Kill ends the process at an address, which can open no further socket. Peers see its connections close.
func (n *Net) Kill(ip netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.kill(ip)
}

// PowerOff is Kill without a word to the peers, who learn of it by a timeout, or when the host is back.
func (n *Net) PowerOff(ip netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.powered, ip)
	n.kill(ip)
}

func (n *Net) kill(ip netip.Addr) {
	if p := n.processes[ip]; p != nil {
		delete(n.processes, ip)
		p.dead = true
		for s := range p.sockets {
			s.close()
		}
	}
}

func (p *Process) ephemeral() netip.AddrPort {
	p.net.lastPort++
	return netip.AddrPortFrom(p.ip, 1<<15|p.net.lastPort)
}

// freeAddr chooses the address for a new entry of a table of ports.
func freeAddr[S any](p *Process, table map[netip.AddrPort]*S, network, addr string) (netip.AddrPort, error) {
	at, err := netip.ParseAddrPort(addr)
	if addr == ":0" || at == netip.AddrPortFrom(p.ip, 0) {
		at, err = p.ephemeral(), nil
	}
	switch {
	case err != nil:
	case p.dead:
		err = net.ErrClosed
	case at.Addr() != p.ip:
		err = syscall.EADDRNOTAVAIL
	case table[at] != nil:
		err = syscall.EADDRINUSE
	}
	return at, opError("listen", network, err)
}

func opError(op, network string, err error) error {
	if err == nil {
		return nil
	}
	return &net.OpError{Op: op, Net: network, Err: err}
}

// socket is what listeners, connections and datagram sockets share: waiting, deadlines and closing.
type socket struct {
	net     *Net
	owner   *Process
	self    closer
	local   netip.AddrPort
	changed sync.Cond
	closed  bool

	readDeadline, writeDeadline time.Time
}

func (s *socket) open(owner *Process, self closer, local netip.AddrPort) {
	s.net, s.owner, s.self, s.local, s.changed.L = owner.net, owner, self, local, &owner.net.mu
	owner.sockets[self] = struct{}{}
}

func (s *socket) release() {
	s.closed = true
	delete(s.owner.sockets, s.self)
	s.changed.Broadcast()
}

// Close ends the calls that wait.
func (s *socket) Close() error {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	if s.closed {
		return net.ErrClosed
	}
	s.self.close()
	return nil
}

func (s *socket) usable(deadline time.Time) error {
	switch {
	case s.closed:
		return net.ErrClosed
	case !deadline.IsZero() && !time.Now().Before(deadline):
		return os.ErrDeadlineExceeded
	}
	return nil
}

// await waits until there is something to read.
func (s *socket) await(ready func() bool) error {
	for {
		if err := s.usable(s.readDeadline); err != nil || ready() {
			return err
		}
		if s.readDeadline.IsZero() {
			s.changed.Wait()
			continue
		}
		timeout := s.net.after(time.Until(s.readDeadline), s.changed.Broadcast)
		s.changed.Wait()
		timeout.Stop()
	}
}

// SetDeadline implements net.Conn.
func (s *socket) SetDeadline(t time.Time) error { return s.set(t, &s.readDeadline, &s.writeDeadline) }

// SetReadDeadline implements net.Conn.
func (s *socket) SetReadDeadline(t time.Time) error { return s.set(t, &s.readDeadline) }

// SetWriteDeadline implements net.Conn.
func (s *socket) SetWriteDeadline(t time.Time) error { return s.set(t, &s.writeDeadline) }

func (s *socket) set(t time.Time, deadlines ...*time.Time) error {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	for _, d := range deadlines {
		*d = t
	}
	s.changed.Broadcast()
	return nil
}
