package sockets_test

import (
	"net"
	"net/netip"
	"os/exec"
	"testing"

	"berth/internal/host/sockets"
)

func TestOwn(t *testing.T) {
	advertised := netip.MustParseAddr("198.51.100.1")
	for _, c := range []struct {
		network, bound, asked string
		own                   bool
	}{
		{"tcp", "127.0.0.1", "127.0.0.1", true},
		{"tcp", "127.0.0.1", "::ffff:127.0.0.1", true},
		{"tcp", "127.0.0.1", "127.0.0.2", false},
		{"tcp", "127.0.0.1", "0.0.0.0", true}, // Linux connects to loopback
		{"tcp", "0.0.0.0", "127.0.0.2", true},
		{"tcp", "::", "127.0.0.1", true},
		{"tcp", "0.0.0.0", "198.51.100.1", true}, // forwarded to this process, as published ports are
		{"tcp", "0.0.0.0", "198.51.100.2", false},
		{"udp", "127.0.0.1", "127.0.0.1", false},
	} {
		l, err := sockets.ListenTCP("a test", c.bound, 0)
		if err != nil {
			t.Fatal(err)
		}
		port := l.Addr().(*net.TCPAddr).AddrPort().Port()
		own := sockets.Own{Ports: []uint16{port}, Advertised: []netip.Addr{advertised}}
		if got := own.Has(c.network, netip.AddrPortFrom(netip.MustParseAddr(c.asked), port)); got != c.own {
			t.Errorf("bound to %s, %s %s is own: %v", c.bound, c.network, c.asked, got)
		}
		l.Close()
	}
}

// A container may publish a port on one address while this process uses the same port on another one.
func TestOwn_PortOfAnotherProcess(t *testing.T) {
	if _, err := exec.LookPath("python3"); err != nil {
		t.Skip("needs python3 to listen in another process")
	}
	cmd := exec.Command("python3", "-c", "import socket,sys;s=socket.create_server(('127.0.0.1',0));print(s.getsockname()[1],flush=True);sys.stdin.read()")
	in, _ := cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { in.Close(); _ = cmd.Wait() }()
	b := make([]byte, 16)
	n, err := out.Read(b)
	if err != nil {
		t.Fatal(err)
	}
	addr := netip.MustParseAddrPort("127.0.0.1:" + string(b[:n-1]))
	if (sockets.Own{Ports: []uint16{addr.Port()}}).Has("tcp", addr) {
		t.Errorf("%v is of another process", addr)
	}
}
