package gossiplog

import (
	"bytes"
	"context"
	"errors"
	"log"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testutil"
)

// cluster runs plain serfs on a simulated network and clock.
type cluster struct {
	t      *testing.T
	net    *memnet.Net
	lastIP netip.Addr
}

// A scenario provokes lines, and returns the node that writes them.
type scenario func(*cluster) *node

// lines runs the scenario and three more seconds, and returns the log of its node.
func (s scenario) lines(t *testing.T) (lines []string) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // Memberlist does not wait for its goroutines.
		n := s(&cluster{t, memnet.New(testutil.Rand(t)), netip.MustParseAddr("127.0.0.1")})
		time.Sleep(3 * time.Second)
		n.mu.Lock()
		defer n.mu.Unlock()
		lines = slices.Clone(n.lines)
	})
	return lines
}

// node is a serf with its log.
type node struct {
	*serf.Serf
	*transport

	mu    sync.Mutex
	lines []string
}

func (n *node) Write(b []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lines = append(n.lines, string(b))
	return len(b), nil
}

func (n *node) join(other *node) error {
	_, err := n.Join([]string{other.addr.String()}, true)
	return err
}

type option func(*serf.Config)

func (c *cluster) start(name string, options ...option) *node {
	c.lastIP = c.lastIP.Next()
	n, cfg := &node{transport: c.listen(c.lastIP)}, serf.DefaultConfig()
	cfg.NodeName, cfg.EnableNameConflictResolution = name, false
	cfg.Logger, cfg.LogOutput = log.New(n, "", 0), nil
	ml := cfg.MemberlistConfig
	ml.Logger, ml.Transport, ml.EnableCompression = cfg.Logger, n.transport, false
	for _, apply := range options {
		apply(cfg)
	}
	var err error
	n.Serf, err = serf.Create(cfg)
	testutil.NoError(c.t, err)
	n.receive()
	c.t.Cleanup(func() { testutil.NoError(c.t, n.Serf.Shutdown()) })
	return n
}

// pair starts a pool of two members, whose names have a space and a capital letter.
func (c *cluster) pair(options ...option) (first, second *node) {
	first, second = c.start("Host 1", options...), c.start("Host 2", options...)
	testutil.NoError(c.t, second.join(first))
	time.Sleep(2 * time.Second)
	return first, second
}

// transport is a memberlist.Transport on the simulated network.
type transport struct {
	process *memnet.Process
	addr    netip.AddrPort
	tcp     net.Listener
	udp     net.PacketConn
	packets chan *memberlist.Packet
	streams chan net.Conn
}

func (c *cluster) listen(ip netip.Addr) *transport {
	t := &transport{
		process: c.net.Process(ip), addr: netip.AddrPortFrom(ip, 8301),
		packets: make(chan *memberlist.Packet, 64), streams: make(chan net.Conn, 64),
	}
	var err error
	t.tcp, err = t.process.Listen(c.t.Context(), "tcp", t.addr.String())
	testutil.NoError(c.t, err)
	t.udp, err = t.process.ListenPacket(c.t.Context(), "udp", t.addr.String())
	testutil.NoError(c.t, err)
	return t
}

func (t *transport) receive() {
	go func() {
		for conn, err := t.tcp.Accept(); err == nil; conn, err = t.tcp.Accept() {
			t.streams <- conn
		}
	}()
	go func() {
		buf := make([]byte, 2048)
		for size, from, err := t.udp.ReadFrom(buf); err == nil; size, from, err = t.udp.ReadFrom(buf) {
			t.packets <- &memberlist.Packet{Buf: bytes.Clone(buf[:size]), From: from, Timestamp: time.Now()}
		}
	}()
}

func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.addr.Addr().AsSlice(), int(t.addr.Port()), nil
}

func (t *transport) WriteTo(b []byte, addr string) (time.Time, error) {
	_, err := t.udp.WriteTo(b, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(addr)))
	return time.Now(), err
}

func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return t.process.DialContext(ctx, "tcp", addr)
}

func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }
func (t *transport) StreamCh() <-chan net.Conn           { return t.streams }
func (t *transport) Shutdown() error                     { return errors.Join(t.tcp.Close(), t.udp.Close()) }
