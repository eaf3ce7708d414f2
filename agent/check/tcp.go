package check

import (
	"context"
	"errors"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"berth/internal/backoff"
)

const (
	proxyLinger   = 100 * time.Millisecond // docker-proxy usually closes within this time
	proxyPatience = time.Second            // on a busy host it may need this long
)

type tcpRunner struct {
	endpoint
	backend endpoint // see CheckDefinition.Backend
	passed  atomic.Bool
}

// Run connects, and closes the connection.
func (t *tcpRunner) Run(run context.Context) Result {
	ctx, cancel := context.WithTimeout(run, t.timeout)
	defer cancel()
	conn, err := t.connect(ctx)
	if err != nil {
		if dial := new(net.OpError); t.tls != nil && !errors.As(err, &dial) { // errors of the handshake do not name the address
			return critical("TLS handshake with %s: %v", t.addr, err).orTimeout(ctx, err)
		}
		return critical("%v", err).orTimeout(ctx, err)
	}
	defer conn.Close()
	if t.backend.addr != "" && t.onlyProxyAccepts(run, conn) {
		t.passed.Store(false)
		return critical("dial tcp %s: connection refused by the container; only Docker's proxy accepts at %s", t.backend.addr, t.addr)
	}
	t.passed.Store(true)
	return passing("TCP connect %s: Success", t.addr)
}

// onlyProxyAccepts reports whether conn ends at docker-proxy, which accepts before it has tried the container. That takes
// two observations, because a server may close at once too, and a firewall may refuse the container's own address.
func (t *tcpRunner) onlyProxyAccepts(ctx context.Context, conn net.Conn) bool {
	if t.passed.Load() && !closesWithin(conn, proxyLinger) { // a healthy server is spared the second connection
		return false
	}
	if !t.backend.refuses(ctx) || !closesWithin(conn, proxyPatience) {
		return false
	}
	// A server such as `nc -l` in a loop listens anew after each connection.
	return backoff.Sleep(ctx, proxyLinger) == nil && t.backend.refuses(ctx)
}

// closesWithin reports whether the peer ends the connection without having sent anything.
func closesWithin(conn net.Conn, limit time.Duration) bool {
	_ = conn.SetReadDeadline(time.Now().Add(limit)) // the read reports a closed connection
	_, err := conn.Read(make([]byte, 1024))         // an unread greeting would turn the close into a reset
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded)
}

func (e *endpoint) refuses(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, proxyPatience)
	defer cancel()
	conn, err := e.connect(ctx)
	if err == nil {
		conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}
