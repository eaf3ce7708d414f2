package dnsproxy

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"testing"
	"time"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
)

// shortTCPLimit is the value of the one limit that a test is about.
const shortTCPLimit = 200 * time.Millisecond

// quickTCP runs a server with these limits for TCP clients. The others are an hour, so they close no connection.
func quickTCP(t *testing.T, c *catalog, limits tcpTimes, change ...func(*Config)) *Server {
	t.Helper()
	cfg := Config{Logger: testutil.Logger(t), View: c.view, Addrs: []string{"127.0.0.1:0"}, Forward: forward.Config{NoLoopProbe: true}}
	for _, f := range change {
		f(&cfg)
	}
	s, err := New(cfg)
	testutil.NoError(t, err)
	s.tcpTimes = tcpTimes{
		first: cmp.Or(limits.first, time.Hour), message: cmp.Or(limits.message, time.Hour),
		write: cmp.Or(limits.write, time.Hour), idle: cmp.Or(limits.idle, time.Hour),
	}
	testutil.Start(t, s.Run)
	return s
}

func dialTCP(t *testing.T, s *Server) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", s.Addrs()[0])
	testutil.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	_ = c.SetDeadline(time.Now().Add(10 * time.Second))
	return c
}

func writeMessage(conn net.Conn, msg []byte) error {
	_, err := conn.Write(appendMessage(nil, msg))
	return err
}

func readMessage(conn net.Conn) ([]byte, error) {
	_ = conn.SetReadDeadline(time.Now().Add(5 * time.Second))
	return (&dns.Conn{Conn: conn}).ReadMsgHeader(nil)
}

// Messages may be cut anywhere, and may be longer than the buffer.
func TestTCP_MessagesAcrossReads(t *testing.T) {
	c := dialTCP(t, start(t, sample()))
	var all []byte
	const n = 300
	for id := range uint16(n) {
		m := dnstest.Message("web.service.consul", "A")
		if m.Id = id; id%100 == 50 {
			m.Extra = nil
			m.SetEdns0(1232, false).IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_PADDING{Padding: make([]byte, 60000)}}
		}
		packet, err := m.Pack()
		testutil.NoError(t, err)
		all = appendMessage(all, packet)
	}
	go func() {
		for part := range slices.Chunk(all, 997) {
			_, _ = c.Write(part)
		}
	}()
	for id := range uint16(n) {
		reply, err := readMessage(c)
		testutil.NoError(t, err)
		if wire.Get16(reply, 0) != id || wire.Get16(reply, 6) == 0 {
			t.Fatalf("response %d: % x", id, reply[:wire.HeaderLen])
		}
	}
}

// awaitClose reads until the server closes.
func awaitClose(t *testing.T, c net.Conn) {
	t.Helper()
	if _, err := io.Copy(io.Discard, c); os.IsTimeout(err) {
		t.Fatal("the server did not close")
	}
}

func TestTCP_SlowClients(t *testing.T) {
	t.Parallel()
	framed := appendMessage(nil, dnstest.Packet(0x0100, [4]uint16{1}, dnstest.WebA))
	for name, x := range map[string]struct {
		limits tcpTimes
		sent   []byte
	}{
		"length 0":            {tcpTimes{}, []byte{0, 0}},
		"says nothing":        {tcpTimes{first: shortTCPLimit}, nil},
		"length then nothing": {tcpTimes{message: shortTCPLimit}, framed[:2]},
		"idle after a query":  {tcpTimes{idle: shortTCPLimit}, framed},
	} {
		t.Run(name, func(t *testing.T) {
			s := quickTCP(t, sample(), x.limits)
			began := time.Now()
			c := dialTCP(t, s)
			_, _ = c.Write(x.sent)
			awaitClose(t, c)
			if d := time.Since(began); x.limits != (tcpTimes{}) && d < shortTCPLimit {
				t.Errorf("closed after %v, before the limit", d)
			}
		})
	}
	t.Run("byte by byte", func(t *testing.T) {
		c := dialTCP(t, quickTCP(t, sample(), tcpTimes{message: shortTCPLimit}))
		testutil.Eventually(t, 10*time.Second, shortTCPLimit/5, func() error {
			if _, err := c.Write([]byte{0x7f}); err == nil || os.IsTimeout(err) { // of a message of 32 KB
				return errors.New("slow bytes keep the connection open")
			}
			return nil
		})
	})
}

func TestTCP_ClientThatDoesNotRead(t *testing.T) {
	s := quickTCP(t, many(600), tcpTimes{write: shortTCPLimit})
	c := dialTCP(t, s)
	query := dnstest.Packet(0x0100, [4]uint16{1}, "\x03big\x07service\x06consul\x00\x00\x21\x00\x01")
	framed := append(wire.Put16(nil, uint16(len(query))), query...)
	for {
		if _, err := c.Write(framed); err != nil {
			if ne, ok := err.(net.Error); ok && ne.Timeout() {
				t.Fatal("the server waits for a client that does not read")
			}
			break
		}
	}
}

func TestTCP_Pipelining(t *testing.T) {
	u := dnstest.NewUpstream(t, "slow.test. 300 A 192.0.2.1")
	release := make(chan struct{})
	u.Behave(func(dns.ResponseWriter, *dns.Msg) bool { <-release; return false })
	s := start(t, sample(), upstreams(u))
	c := dialTCP(t, s)
	send := func(id uint16, q string) {
		m := dnstest.Packet(0x0100, [4]uint16{1}, q)
		binary.BigEndian.PutUint16(m, id)
		testutil.NoError(t, writeMessage(c, m))
	}
	recv := func() uint16 {
		m, err := readMessage(c)
		testutil.NoError(t, err)
		return wire.Get16(m, 0)
	}
	send(1, dnstest.Question("slow.test", dns.TypeA, 1))
	for id := uint16(2); id < 200; id++ {
		send(id, dnstest.WebA)
	}
	seen := map[uint16]bool{}
	for range 198 { // all but the slow one
		seen[recv()] = true
	}
	if len(seen) != 198 || seen[1] {
		t.Fatalf("%d replies, slow one among them: %v", len(seen), seen[1])
	}
	close(release)
	testutil.Equal(t, recv(), uint16(1))
}

// idleConns says whether exactly n connections are idle.
func idleConns(s *Server, n int) error {
	s.conns.mu.Lock()
	defer s.conns.mu.Unlock()
	idle := 0
	for c := range s.conns.conns {
		if c.idle != 0 {
			idle++
		}
	}
	if idle != n {
		return fmt.Errorf("%d connections are idle, want %d", idle, n)
	}
	return nil
}

func TestTCP_ConnectionLimits(t *testing.T) {
	s := start(t, sample(), func(c *Config) { c.Limits.TCPConnsPerLoopback = 5 })
	var conns []net.Conn
	for i := range 5 {
		c := dialTCP(t, s)
		conns = append(conns, c)
		testutil.NoError(t, writeMessage(c, dnstest.Packet(0x0100, [4]uint16{1}, dnstest.WebA)))
		_, err := readMessage(c)
		testutil.NoError(t, err)
		// One after the other, so that the first one is idle for longest.
		testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error { return idleConns(s, i+1) })
	}
	testutil.Equal(t, len(ask(t, s, "web.service.consul", "A", "tcp").Answer), 2) // the oldest idle one goes
	_ = conns[0].SetReadDeadline(time.Now().Add(5 * time.Second))
	if _, err := conns[0].Read(make([]byte, 1)); err != io.EOF {
		t.Fatalf("oldest idle connection is still open: %v", err)
	}
	if n := s.Stats().TCPConns; n > 5 {
		t.Fatalf("%d connections", n)
	}
}

// TestTCP_PlacesOfThisHost: clients on other hosts can neither use up all connections nor close those of this host.
func TestTCP_PlacesOfThisHost(t *testing.T) {
	var table connTable
	table.init(Limits{TCPConns: 100, TCPConnsPerAddr: 5, TCPConnsPerLoopback: 50})
	conn := func(src string) *tcpConn {
		return &tcpConn{stream: stream{closed: true}, src: netip.AddrPortFrom(netip.MustParseAddr(src), 9)}
	}
	own := conn("127.0.0.1")
	testutil.Equal(t, table.add(own), true)
	for i := range 200 {
		testutil.Equal(t, table.add(conn(fmt.Sprintf("10.0.0.%d", 1+i%60))), true) // idle ones make room
	}
	testutil.Equal(t, table.size(), 92)
	for range 8 {
		testutil.Equal(t, table.add(conn("::1")), true)
	}
	testutil.Equal(t, table.size(), 100)
	if _, ok := table.conns[own]; !ok {
		t.Error("the connection of this host was closed")
	}
}

func TestTCP_BusyConnectionsAreKept(t *testing.T) {
	t.Parallel()
	u := dnstest.NewUpstream(t)
	release := make(chan struct{})
	defer close(release)
	u.Behave(func(dns.ResponseWriter, *dns.Msg) bool { <-release; return true })
	s := start(t, sample(), upstreams(u), func(c *Config) { c.Limits.TCPConnsPerLoopback = 2 })
	for i := range 2 {
		testutil.NoError(t, writeMessage(dialTCP(t, s), dnstest.Packet(0x0100, [4]uint16{1}, dnstest.Question(fmt.Sprintf("n%d.test", i), 1, 1))))
	}
	testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
		if n := s.Stats().InFlight; n != 2 {
			return fmt.Errorf("%d in flight", n)
		}
		return nil
	})
	awaitClose(t, dialTCP(t, s))
	testutil.Equal(t, s.Stats().RefusedConns, uint64(1))
	testutil.Equal(t, len(ask(t, s, "web.service.consul", "A").Answer), 2)
}

func TestTCP_Keepalive(t *testing.T) {
	s := start(t, sample())
	m := new(dns.Msg)
	m.SetQuestion("web.service.consul.", dns.TypeA)
	m.SetEdns0(1232, false)
	m.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_TCP_KEEPALIVE{Code: dns.EDNS0TCPKEEPALIVE}}
	in, _, err := (&dns.Client{Net: "tcp"}).Exchange(m, s.Addrs()[0])
	testutil.NoError(t, err)
	ka, ok := in.IsEdns0().Option[0].(*dns.EDNS0_TCP_KEEPALIVE)
	if !ok || ka.Timeout != 100 {
		t.Fatalf("%v", in)
	}
	in, _, err = (&dns.Client{}).Exchange(m, s.Addrs()[0])
	testutil.NoError(t, err)
	testutil.Equal(t, len(in.IsEdns0().Option), 0)
}
