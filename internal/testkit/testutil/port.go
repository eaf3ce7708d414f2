package testutil

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"
)

// FreePort takes ports below those that the kernel chooses itself: the kernel could give such a port to
// another program before the test uses it. Tests with fixed ports use those below firstPort.
const (
	firstPort = 26_000
	lastPort  = 32_000
)

// portsTried counts the ports; each process begins at another one.
var portsTried atomic.Uint32

func init() { portsTried.Store(rand.Uint32N(lastPort - firstPort)) }

// FreePort returns a port that is free on all addresses for TCP and UDP now. No other call gets it
// until the test ends, in this process or another.
func FreePort(t testing.TB) int {
	t.Helper()
	for range lastPort - firstPort {
		port := firstPort + int(portsTried.Add(1)%(lastPort-firstPort))
		claim, err := claimPort(port)
		if err != nil {
			continue
		}
		if free(port) {
			t.Cleanup(func() { claim.Close() })
			return port
		}
		claim.Close()
	}
	t.Fatal("no port is free for both TCP and UDP")
	return 0
}

// Listen listens for TCP on a FreePort of 127.0.0.1. It is for a test that closes the listener and then expects
// connections to be refused: a port that the kernel has chosen may by then belong to another test.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", FreePort(t)))
	NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// UnstartedServer is httptest.NewUnstartedServer with the listener of Listen.
func UnstartedServer(t testing.TB, handler http.Handler) *httptest.Server {
	t.Helper()
	return &httptest.Server{Listener: Listen(t), Config: &http.Server{Handler: handler}}
}

// claimPort fails while another test has claimed the port.
func claimPort(port int) (io.Closer, error) {
	if runtime.GOOS != "linux" { // only Linux has abstract sockets, so a port above the range stands in
		return net.ListenPacket("udp", fmt.Sprint("127.0.0.1:", port+lastPort-firstPort))
	}
	// An abstract socket has the scope of a port, the network namespace, and ends with its process.
	return net.ListenPacket("unixgram", fmt.Sprint("@berth-test-port-", port))
}

// free tries a port. No program may be started meanwhile: between fork and exec it would hold the
// sockets open after they were closed here.
func free(port int) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	addr := fmt.Sprintf(":%d", port)
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	defer l.Close()
	p, err := net.ListenPacket("udp", addr)
	if err != nil {
		return false
	}
	p.Close()
	return true
}

// NoResolver is the variable that keeps an agent from sending queries to the resolver of the machine. Even an idle
// agent probes its upstreams for a loop.
const NoResolver = "BERTH_DNS_CONFIG_RESOLV_CONF=/nonexistent/resolv.conf"
