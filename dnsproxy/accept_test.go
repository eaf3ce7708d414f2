package dnsproxy

import (
	"net"
	"syscall"
	"testing"

	"berth/dnsproxy/dnstest"
	"berth/dnsproxy/wire"
	"berth/internal/testkit/testutil"

	"github.com/miekg/dns"
	"golang.org/x/sys/unix"
)

// The accept loop has one buffer for all connections, and waits for none of them.
func TestTCP_UnfinishedQueriesKeepTheirBytes(t *testing.T) {
	s := quickTCP(t, sample(), tcpTimes{}, upstreams(dnstest.NewUpstream(t, "www.test. 300 A 192.0.2.1")))
	for _, question := range []string{dnstest.WebA, dnstest.Question("www.test", dns.TypeA, 1)} {
		framed := appendMessage(nil, dnstest.Packet(0x0100, [4]uint16{1}, question))
		var conns []net.Conn
		for cut := range len(framed) + 1 {
			framed[3] = byte(cut) // of the ID
			conns = append(conns, dialTCP(t, s))
			_, _ = conns[cut].Write(framed[:cut])
		}
		testutil.Equal(t, len(ask(t, s, "web.service.consul", "A", "tcp").Answer), 2)
		for cut, c := range conns {
			framed[3] = byte(cut)
			_, _ = c.Write(framed[cut:])
			testutil.NoError(t, c.(*net.TCPConn).CloseWrite())
			reply, err := readMessage(c)
			testutil.NoError(t, err)
			if reply[1] != byte(cut) || wire.Get16(reply, 6) == 0 {
				t.Fatalf("cut at %d: % x", cut, reply)
			}
			awaitClose(t, c)
		}
	}
}

func TestTCP_FirstResponseAboveTheSendBuffer(t *testing.T) {
	s := quickTCP(t, many(600), tcpTimes{})
	shrink := func(raw syscall.RawConn, option int) error {
		return raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, option, 4096) })
	}
	listener, err := s.listeners.list()[0].TCP.SyscallConn()
	testutil.NoError(t, err)
	testutil.NoError(t, shrink(listener, unix.SO_SNDBUF))
	d := net.Dialer{Control: func(_, _ string, raw syscall.RawConn) error { return shrink(raw, unix.SO_RCVBUF) }}
	c, err := d.Dial("tcp", s.Addrs()[0])
	testutil.NoError(t, err)
	defer func() { _ = c.Close() }()
	query := dnstest.Packet(0x0100, [4]uint16{1}, dnstest.Question("big.service.consul", dns.TypeSRV, 1))
	testutil.NoError(t, writeMessage(c, query))
	ask(t, s, "big.service.consul", "A", "tcp") // others are served meanwhile
	reply, err := readMessage(c)
	testutil.NoError(t, err)
	var m dns.Msg
	testutil.NoError(t, m.Unpack(reply))
	testutil.Equal(t, len(m.Answer), 600)
}
