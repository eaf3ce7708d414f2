package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/hashicorp/memberlist"

	"berth/internal/host/hostnet"
	"berth/internal/host/sockets"
	"berth/internal/join/enroll"
	"berth/store/internal/portshare"
)

// network is memberlist's transport, with links that tests can cut. memberlist's own one takes 64 KB for each packet.
type network struct {
	host    hostnet.Network
	tcp     net.Listener
	udp     net.PacketConn
	log     *log.Logger
	drop    func(addr string) bool
	shun    func(from net.Addr) bool // nil: nobody; set before receive
	packets chan *memberlist.Packet
	streams chan net.Conn
	closing sync.Once
	ctx     context.Context // ends with Shutdown
	end     context.CancelFunc
	readers sync.WaitGroup

	// These are set before receive, or never.
	side         *portshare.Listener
	suspect      func(addr string) // gets the addresses that memberlist has not connected to within suspectAfter
	suspectAfter time.Duration
}

// PacketCh has the packets that arrive.
func (n *network) PacketCh() <-chan *memberlist.Packet { return n.packets }

// StreamCh has the connections that others open.
func (n *network) StreamCh() <-chan net.Conn { return n.streams }

// receive takes packets and connections from now on, until Shutdown.
func (n *network) receive() {
	n.readers.Go(n.readPackets)
	n.readers.Go(n.acceptStreams)
}

func (n *network) readPackets() {
	buf := make([]byte, 64<<10)
	for {
		size, from, err := n.udp.ReadFrom(buf)
		if err != nil {
			if !n.goOn("read a packet", err) {
				return
			}
			continue
		}
		if size == 0 || n.shun != nil && n.shun(from) {
			continue
		}
		// The port check of `berth init -join` reads a copy of these. memberlist would log them as faults.
		if bytes.HasPrefix(buf[:size], []byte(enroll.DatagramPrefix)) {
			continue
		}
		metrics.IncrCounter([]string{"memberlist", "udp", "received"}, float32(size))
		select {
		case n.packets <- &memberlist.Packet{Buf: bytes.Clone(buf[:size]), From: from, Timestamp: time.Now()}:
		case <-n.ctx.Done():
			return
		}
	}
}

func (n *network) acceptStreams() {
	for {
		c, err := n.tcp.Accept()
		if err != nil {
			if !n.goOn("accept a connection", err) {
				return
			}
			continue
		}
		if n.shun != nil && n.shun(c.RemoteAddr()) {
			c.Close()
			continue
		}
		n.readers.Go(func() { n.route(c) })
	}
}

// goOn waits a moment after an error of a socket. It returns false when the socket is closed.
func (n *network) goOn(what string, err error) bool {
	select {
	case <-n.ctx.Done():
		return false
	case <-time.After(100 * time.Millisecond):
		n.log.Printf("[ERR] memberlist: %s: %v", what, err)
		return true
	}
}

// Shutdown closes the sockets and waits for their readers.
func (n *network) Shutdown() (err error) {
	n.closing.Do(func() {
		n.end()
		err = errors.Join(n.tcp.Close(), n.udp.Close())
	})
	n.readers.Wait()
	return err
}

var errDropped = errors.New("link is cut")

// bind opens the pool's TCP and UDP sockets.
func bind(cfg Config, logger *log.Logger) (*network, error) {
	n := &network{log: logger, drop: cfg.Drop, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn)}
	n.ctx, n.end = context.WithCancel(context.Background())
	proto, err := n.open(cfg)
	for tries := 1; err != nil && cfg.BindPort == 0 && tries < 10; tries++ {
		proto, err = n.open(cfg) // the port that the system chose is free for TCP, but not for UDP
	}
	if err != nil {
		what := "LAN gossip"
		if cfg.WAN {
			what = "WAN gossip"
		}
		return nil, sockets.Explain(err, what, proto, cfg.BindAddr, cfg.BindPort)
	}
	return n, nil
}

// packetBacklog is the memory for packets that wait to be read. The kernel gives less if its limit is lower.
const packetBacklog = 2 << 20

// open returns the protocol whose port could not be bound.
func (n *network) open(cfg Config) (proto string, err error) {
	ip := net.ParseIP(cfg.BindAddr)
	n.host = hostnet.At(cfg.BindAddr, cfg.Freebind)
	n.tcp, err = n.host.Listen(context.Background(), "tcp", (&net.TCPAddr{IP: ip, Port: cfg.BindPort}).String())
	if err != nil {
		return "tcp", err
	}
	n.udp, err = n.host.ListenPacket(context.Background(), "udp", (&net.UDPAddr{IP: ip, Port: n.port()}).String())
	if err != nil {
		n.tcp.Close()
		return "udp", err
	}
	if udp, ok := n.udp.(*net.UDPConn); ok {
		_ = udp.SetReadBuffer(packetBacklog)
	}
	return "", nil
}

func (n *network) port() int { return n.tcp.Addr().(*net.TCPAddr).Port }

// FinalAdvertiseAddr is the address that memberlist announces.
func (n *network) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	addr, err := netip.ParseAddr(ip)
	if err != nil {
		return nil, 0, fmt.Errorf("choose the address to advertise (set advertise_addr): %w", err)
	}
	return addr.Unmap().AsSlice(), port, nil
}

// WriteTo sends a packet.
func (n *network) WriteTo(b []byte, addr string) (time.Time, error) {
	if n.drop != nil && n.drop(addr) {
		return time.Now(), nil
	}
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return time.Time{}, err
	}
	_, err = n.udp.WriteTo(b, to)
	return time.Now(), err
}

// WriteToAddress sends a packet.
func (n *network) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	return n.WriteTo(b, a.Addr)
}

// DialTimeout opens a stream.
func (n *network) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if n.suspect == nil {
		return n.dial(ctx, addr)
	}
	slow := time.AfterFunc(n.suspectAfter, func() { n.suspect(addr) })
	c, err := n.dial(ctx, addr)
	if slow.Stop() && err != nil {
		n.suspect(addr)
	}
	return c, err
}

func (n *network) dial(ctx context.Context, addr string) (net.Conn, error) {
	if n.drop != nil && n.drop(addr) {
		return nil, errDropped
	}
	return n.host.DialContext(ctx, "tcp", addr)
}

// DialAddressTimeout opens a stream.
func (n *network) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return n.DialTimeout(a.Addr, timeout)
}
