//go:build !portable

package socket_test

import (
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"berth/dnsproxy/socket"
	"berth/internal/testkit/testutil"

	"golang.org/x/sys/unix"
)

// TestReturn_SendDoesNotWait sends a reply while a reader waits for room in the socket's buffer. All upstreams' answers are
// sent by one goroutine: it must not wait for one address.
func TestReturn_SendDoesNotWait(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	testutil.NoError(t, err)
	defer func() { _ = server.Close() }()
	client, err := net.Dial("udp", server.LocalAddr().String())
	testutil.NoError(t, err)
	defer func() { _ = client.Close() }()
	_, err = client.Write([]byte("question"))
	testutil.NoError(t, err)
	b, err := socket.NewBatch(server.(*net.UDPConn))
	testutil.NoError(t, err)
	_, err = b.Read()
	testutil.NoError(t, err)
	back := b.Return(0)

	raw, err := server.(*net.UDPConn).SyscallConn()
	testutil.NoError(t, err)
	full, room := make(chan struct{}), make(chan struct{})
	go func() { _ = raw.Write(func(uintptr) bool { close(full); <-room; return true }) }()
	<-full
	defer close(room)
	go back.Send([]byte("answer"))
	_ = client.SetReadDeadline(time.Now().Add(5 * time.Second))
	buf := make([]byte, 100)
	n, err := client.Read(buf)
	testutil.NoError(t, err)
	testutil.Equal(t, string(buf[:n]), "answer")
}

// TestBatch_ClientsThatAreGone: the system keeps replies to addresses of the link where no host is for 3 s. Other clients must get
// their replies meanwhile.
func TestBatch_ClientsThatAreGone(t *testing.T) {
	const inside = "BERTH_TEST_NAMESPACE"
	if os.Getenv(inside) == "" {
		if out, err := exec.Command("unshare", "-n", "ip", "link").CombinedOutput(); err != nil {
			t.Skipf("no network namespace here: %v %s", err, out)
		}
		cmd := exec.Command("unshare", "-n", os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), inside+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	out, err := exec.Command("sh", "-ec", `ip link set lo up
		ip link add a0 type veth peer name b0
		ip addr add 10.0.0.1/24 dev a0
		ip link set a0 up
		ip link set b0 up
		echo 30000 > /proc/sys/net/ipv4/neigh/a0/retrans_time_ms`).CombinedOutput() // not 3 s, but 90 s
	if err != nil {
		t.Skipf("no interfaces for this test here: %v\n%s", err, out)
	}
	b, err := socket.Listen("10.0.0.1:0")
	testutil.NoError(t, err)
	defer func() { _ = b.Close() }()
	for _, c := range b.UDP {
		go echo(t, c)
	}
	ask := func(from net.IP) net.Conn {
		d := net.Dialer{LocalAddr: &net.UDPAddr{IP: from}, Control: func(_, _ string, c syscall.RawConn) error {
			return c.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_TRANSPARENT, 1) })
		}}
		c, err := d.Dial("udp", b.Addr.String())
		testutil.NoError(t, err)
		_, err = c.Write([]byte("question"))
		testutil.NoError(t, err)
		return c
	}
	for i := range byte(200) {
		_ = ask(net.IPv4(10, 0, 0, 2+i%10)).Close()
	}
	c := ask(net.IPv4(10, 0, 0, 1))
	defer func() { _ = c.Close() }()
	_ = c.SetReadDeadline(time.Now().Add(5 * time.Second))
	_, err = c.Read(make([]byte, 16384))
	testutil.NoError(t, err)
}
