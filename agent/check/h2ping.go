package check

//lint:file-ignore SA1019 a connection that is open already is what the check has, and net/http takes none

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"

	"golang.org/x/net/http2"
)

type h2pingRunner struct{ endpoint }

func newH2Ping(e endpoint) *h2pingRunner {
	if e.tls != nil {
		e.tls.NextProtos = []string{http2.NextProtoTLS}
	}
	return &h2pingRunner{e}
}

// Run opens an HTTP/2 connection, sends a PING frame and waits for the answer.
func (h *h2pingRunner) Run(ctx context.Context) Result {
	ctx, cancel := context.WithTimeout(ctx, h.timeout)
	defer cancel()
	conn, err := h.connectHTTP2(ctx)
	if err != nil {
		return critical("HTTP2 ping %s: %v", h.addr, err).orTimeout(ctx, err)
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	t := &http2.Transport{AllowHTTP: true}
	cc, err := t.NewClientConn(conn)
	if err != nil {
		return critical("HTTP2 ping %s: %v", h.addr, err).orTimeout(ctx, err)
	}
	defer cc.Close()
	if err := cc.Ping(ctx); err != nil {
		return critical("HTTP2 ping %s failed: %v", h.addr, err).orTimeout(ctx, err)
	}
	return passing("HTTP2 ping was successful")
}

func (h *h2pingRunner) connectHTTP2(ctx context.Context) (net.Conn, error) {
	conn, err := h.connect(ctx)
	if err != nil {
		return nil, err
	}
	if t, ok := conn.(*tls.Conn); ok && t.ConnectionState().NegotiatedProtocol != http2.NextProtoTLS {
		conn.Close()
		return nil, fmt.Errorf("server does not speak HTTP/2 (ALPN chose %q)", t.ConnectionState().NegotiatedProtocol)
	}
	return conn, nil
}
