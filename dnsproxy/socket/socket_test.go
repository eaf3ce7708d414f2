package socket_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"berth/dnsproxy/socket"
	"berth/internal/host/platform"
	"berth/internal/testkit/testutil"
)

func TestListen_TakenAddressIsNamed(t *testing.T) {
	addr := fmt.Sprint("127.0.0.1:", testutil.FreePort(t))
	l, err := net.ListenPacket("udp", addr)
	testutil.NoError(t, err)
	defer l.Close()
	_, err = socket.Listen(addr)
	if err == nil || !strings.Contains(err.Error(), addr) || platform.Linux && !strings.Contains(err.Error(), "pid ") {
		t.Fatalf("error does not name address and holder: %v", err)
	}
	if _, err = socket.Listen("localhost:53"); err == nil || !strings.Contains(err.Error(), "ip:port") {
		t.Fatalf("error does not say what is wanted: %v", err)
	}
}

func TestListen_SecondTimeFails(t *testing.T) {
	b, err := socket.Listen(fmt.Sprint("127.0.0.1:", testutil.FreePort(t)))
	testutil.NoError(t, err)
	if _, err := socket.Listen(b.Addr.String()); err == nil {
		t.Fatal("two servers share a port")
	}
	testutil.NoError(t, b.Close())
	testutil.NoError(t, b.Close())
	again, err := socket.Listen(b.Addr.String())
	testutil.NoError(t, err)
	testutil.NoError(t, again.Close())
}

func TestBatch_AnswersEveryDatagram(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(addr, func(t *testing.T) {
			b, err := socket.Listen(addr)
			if err != nil && addr[0] == '[' {
				t.Skip("no IPv6 here")
			}
			testutil.NoError(t, err)
			done := make(chan struct{}, len(b.UDP))
			for _, c := range b.UDP {
				go func() { echo(t, c); done <- struct{}{} }()
			}
			defer func() {
				b.Close()
				for range b.UDP {
					<-done
				}
			}()
			c, err := net.Dial("udp", b.Addr.String())
			testutil.NoError(t, err)
			defer c.Close()
			_, err = c.Write(make([]byte, 4000)) // no query: read as empty
			testutil.NoError(t, err)
			seen := map[string]bool{}
			buf := make([]byte, 16384)
			_ = c.SetReadDeadline(time.Now().Add(5 * time.Second))
			for i := range 100 {
				_, err := fmt.Fprintf(c, "datagram %d from %v", i, c.LocalAddr())
				testutil.NoError(t, err)
				for i%10 == 9 && len(seen) <= i { // no more at once than the client's buffer takes
					l, err := c.Read(buf)
					testutil.NoError(t, err)
					text := strings.TrimRight(string(buf[:l]), ".")
					if !strings.HasSuffix(text, c.LocalAddr().String()) {
						t.Fatalf("reply is %q", text)
					}
					seen[text] = true
				}
			}
		})
	}
}

// echo sends each datagram back, made longer so that replies fill more than one flush.
func echo(t *testing.T, c *net.UDPConn) {
	b, err := socket.NewBatch(c)
	if err != nil {
		t.Error(err)
		return
	}
	for {
		n, err := b.Read()
		if err != nil {
			return
		}
		for i := range n {
			msg, src := b.Packet(i)
			if len(msg) == 0 {
				continue
			}
			if !src.Addr().IsLoopback() && !src.Addr().IsPrivate() {
				t.Errorf("source %v", src)
			}
			b.Reply(i, append(append(b.Room(), msg...), strings.Repeat(".", 8000)...))
		}
		b.Flush()
	}
}

// linkLocal is an address of this host with a zone, or 127.0.0.1 when there is none.
func linkLocal() net.UDPAddr {
	all, _ := net.Interfaces()
	for _, i := range all {
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			if ip, ok := a.(*net.IPNet); ok && ip.IP.IsLinkLocalUnicast() && ip.IP.To4() == nil {
				return net.UDPAddr{IP: ip.IP, Zone: i.Name}
			}
		}
	}
	return net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}
}

// TestLines_EachGetsItsOwnAnswer asks two echo servers and a port where nothing listens, with many lines at once that are
// closed and made again.
func TestLines_EachGetsItsOwnAnswer(t *testing.T) {
	lines, err := socket.NewLines()
	testutil.NoError(t, err)
	testutil.Start(t, lines.Run)
	var servers []netip.AddrPort
	for _, at := range []net.UDPAddr{{IP: net.IPv4(127, 0, 0, 1)}, linkLocal()} {
		c, err := net.ListenUDP("udp", &at)
		testutil.NoError(t, err)
		t.Cleanup(func() { c.Close() })
		servers = append(servers, c.LocalAddr().(*net.UDPAddr).AddrPort())
		go func() {
			buf := make([]byte, 100)
			for {
				n, from, err := c.ReadFrom(buf)
				if err != nil {
					return
				}
				_, _ = c.WriteTo(buf[:n], from)
			}
		}()
	}
	// A connected socket refuses all others, and keeps a line from getting its port and hearing itself.
	refusing, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(servers[0]))
	testutil.NoError(t, err)
	defer refusing.Close()
	servers = append(servers, refusing.LocalAddr().(*net.UDPAddr).AddrPort())
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			for j := range 50 {
				text, to := fmt.Sprintf("question %d of %d", j, i), servers[(i+j)%3]
				got := make(chan string, 1)
				l, err := lines.Open(netip.AddrPort{}, to, func(answer []byte, err error) {
					if err != nil {
						answer = []byte("refused")
					}
					got <- string(answer)
				})
				if err != nil {
					t.Error(err)
					return
				}
				if err := l.Send([]byte(text)); err != nil {
					t.Error(err)
				}
				if (i+j)%3 == 2 {
					text = "refused"
				}
				if answer := <-got; answer != text {
					t.Errorf("answer is %q, want %q", answer, text)
				}
				l.Close()
			}
		})
	}
	all.Wait()
}

func TestLines_EndWithAnError(t *testing.T) {
	lines, err := socket.NewLines()
	testutil.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	testutil.NoError(t, err)
	defer silent.Close()
	to := silent.LocalAddr().(*net.UDPAddr).AddrPort()
	l, err := lines.Open(netip.AddrPort{}, to, func(_ []byte, err error) { ended <- err })
	testutil.NoError(t, err)
	testutil.NoError(t, l.Send([]byte("hello")))
	stop()
	testutil.NoError(t, lines.Run(ctx))
	if err := <-ended; err == nil {
		t.Fatal("an open line got no error")
	}
	if err := l.Send([]byte("again")); err == nil {
		t.Fatal("a line works after the end")
	}
	l.Close()
}

// A socket is used for many lines. An attacker must not learn the next port from that, nor leave a datagram for the next line.
func TestLines_NothingStaysOfAnEarlierLine(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", "[::1]:0"} {
		t.Run(addr, func(t *testing.T) {
			server, err := net.ListenPacket("udp", addr)
			if err != nil {
				t.Skip("this machine has no such loopback address: ", err)
			}
			defer server.Close()
			lines, err := socket.NewLines()
			testutil.NoError(t, err)
			var reader sync.WaitGroup
			reader.Go(func() { _ = lines.Run(t.Context()) })
			t.Cleanup(reader.Wait)
			ports := map[string]bool{}
			for i := range byte(200) {
				got, closed := make(chan byte, 2), make(chan struct{})
				l, err := lines.Open(netip.AddrPort{}, server.LocalAddr().(*net.UDPAddr).AddrPort(), func(b []byte, err error) {
					if err == nil {
						got <- b[0]
						<-closed // so that a second datagram is not read
					}
				})
				testutil.NoError(t, err)
				testutil.NoError(t, l.Send([]byte{i}))
				_, from, err := server.ReadFrom(make([]byte, 1))
				testutil.NoError(t, err)
				ports[from.String()] = true
				for range 1 + i%2 {
					_, _ = server.WriteTo([]byte{i}, from)
				}
				answer := <-got
				l.Close()
				close(closed)
				testutil.Equal(t, answer, i)
			}
			if len(ports) < 180 {
				t.Errorf("200 questions came from %d ports", len(ports))
			}
		})
	}
}
