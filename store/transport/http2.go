package transport

//lint:file-ignore SA1019 net/http serves no connection that is open already, and has no name for a refused stream

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"

	"golang.org/x/net/http2"
)

// serveHTTP2 runs h for the requests on conn until it is closed. When goAway is closed, it tells the peer to use
// another connection for later requests.
func (t *Transport) serveHTTP2(ctx context.Context, conn net.Conn, h http.Handler, limits http.HTTP2Config, goAway <-chan struct{}) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Only Shutdown sends GOAWAY, and a server is of no use after it. So each connection has its own.
	server := &http.Server{
		HTTP2: &limits, ReadHeaderTimeout: t.cfg.Handshake, ErrorLog: slog.NewLogLogger(t.cfg.Logger.Handler(), slog.LevelDebug),
		MaxHeaderValueCount: math.MaxInt, // forwarded requests have one for each blocked prefix of keys
	}
	h2 := new(http2.Server)
	_ = http2.ConfigureServer(server, h2) // fails only for a TLS configuration, and there is none
	t.wg.Go(func() {
		select {
		case <-goAway:
			_ = server.Shutdown(ctx) // it has no listener, and does not wait for conn
		case <-ctx.Done():
		}
	})
	h2.ServeConn(conn, &http2.ServeConnOpts{Context: ctx, Handler: h})
}

// clientConn is an HTTP/2 connection with the connection below.
type clientConn struct {
	*http.ClientConn
	over    *trackedConn
	retired atomic.Bool
}

// newClientConn speaks HTTP/2 on conn, whose TLS handshake, if any, is done.
func (t *Transport) newClientConn(ctx context.Context, addr string, conn net.Conn, over *trackedConn) (*clientConn, error) {
	opener := &http.Transport{
		DialContext:        func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		Protocols:          new(http.Protocols),
		HTTP2:              &http.HTTP2Config{SendPingTimeout: idlePing, PingTimeout: pingTimeout, MaxReadFrameSize: responseFrame},
		DisableCompression: true,
		IdleConnTimeout:    t.cfg.CloseUnused,
	}
	opener.Protocols.SetUnencryptedHTTP2(true)
	cc, err := opener.NewClientConn(ctx, "http", addr)
	if err != nil {
		return nil, err
	}
	return &clientConn{ClientConn: cc, over: over}, nil
}

// reserve takes a place for one request, if there is one.
func (cc *clientConn) reserve() bool {
	if cc.Reserve() != nil {
		return false
	}
	if cc.retired.Load() { // read after Reserve, so that retire either sees the request or keeps it out
		cc.Release()
		return false
	}
	return true
}

// retire takes no further request, and closes the connection after the last one.
func (cc *clientConn) retire() {
	cc.retired.Store(true)
	closeIfIdle := func(conn *http.ClientConn) {
		if conn.InFlight() == 0 {
			_ = cc.over.Close() // closing TLS would wait for a peer that does not read
		}
	}
	cc.SetStateHook(closeIfIdle)
	closeIfIdle(cc.ClientConn)
}

// send uses the reserved place. For errors see NotSent.
func (cc *clientConn) send(req *http.Request) (*http.Response, error) {
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{WroteHeaderField: func(string, []string) { sent.Store(true) }, WroteHeaders: func() { sent.Store(true) }}
	resp, err := cc.RoundTrip(req.WithContext(httptrace.WithClientTrace(req.Context(), trace)))
	if err != nil && (!sent.Load() || turnedAway(err)) {
		return nil, &notSentError{err}
	}
	return resp, err
}

// turnedAway is whether a request has failed because its connection took no more. net/http exports none of these errors.
func turnedAway(err error) bool {
	if stream, ok := errors.AsType[http2.StreamError](err); ok {
		return stream.Code == http2.ErrCodeRefusedStream
	}
	return strings.HasSuffix(err.Error(), "graceful shutdown GOAWAY") || strings.HasSuffix(err.Error(), "client conn not usable")
}
