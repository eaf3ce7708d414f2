package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"berth/internal/host/sockets"
	"berth/internal/signal"
	"berth/store/internal/portshare"
	"berth/store/internal/rpcmux"
)

// The first bytes of connections in clear text.
const (
	raftByte    = 0x01
	expressByte = 0x02
)

var firstBytes = map[string]byte{protoRaft: raftByte, protoExpress: expressByte}

// ALPN protocol names.
const (
	protoRaft    = "berth-raft"
	protoHTTP    = "h2"
	protoExpress = rpcmux.Proto
)

const (
	handshakeTimeout = 10 * time.Second // unless Config.Handshake says otherwise
	idlePing         = 3 * time.Second  // an HTTP/2 connection without traffic is checked after this
	serverIdlePing   = 5 * time.Second  // longer, so that the client's ping serves both ends
	pingTimeout      = 3 * time.Second
	maxStreams       = 16384 // blocking queries on one connection
	// responseFrame is HTTP/2's smallest limit. For each connection, a server keeps a buffer of the largest frame that it has sent.
	responseFrame = 16 << 10
)

// TLS has the configurations for the next connection; both ends must verify each other.
type TLS interface {
	Server() *tls.Config
	Client() *tls.Config
}

// Config of a Transport.
type Config struct {
	Logger   *slog.Logger
	Listener net.Listener // nil: this agent has no server port
	TLS      TLS          // nil: clear text
	// With TLS: accept clear text, or send it, while a running cluster gets its key.
	TakeClear, SendClear bool

	Handshake    time.Duration // limit for a handshake; 0: 10 s
	CloseUnused  time.Duration // how long an outgoing HTTP/2 connection stays open without a request; 0: for ever
	ConnsPerAddr int           // incoming connections from one address; 0: no limit
	// Long is whether a request may last for ever, so that Drain does not wait for it; nil: none may.
	Long func(*http.Request) bool
	// Dial opens a TCP connection; tests replace it to cut links.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
}

// Transport serves port 8300 and connects to that port of other agents. All methods may be called from any goroutine.
type Transport struct {
	cfg   Config
	raft  *portshare.Listener // closed: raft has no connections any more
	pool  *pool
	hints hints

	guests Guests

	goingAway signal.Broadcast // makes incoming connections send their peers away
	busy      atomic.Int64     // requests that Drain waits for

	wg             sync.WaitGroup // connections' and handlers' goroutines
	perHost        perHost
	expressPerHost perHost // counted apart, so that they never keep out a connection that an agent needs

	mu       sync.Mutex // guards the rest, and raft and peer of each connection
	conns    map[*trackedConn]struct{}
	draining bool
	closed   bool
}

// New starts nothing.
func New(cfg Config) *Transport {
	if cfg.Dial == nil {
		d := &net.Dialer{KeepAlive: 15 * time.Second}
		cfg.Dial = func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }
	}
	if cfg.Listener == nil {
		cfg.Listener = portshare.NewListener(context.Background(), &net.TCPAddr{}) // accepts no connection until Close
	}
	if cfg.Handshake <= 0 {
		cfg.Handshake = handshakeTimeout
	}
	t := &Transport{
		cfg: cfg, hints: hints{log: cfg.Logger}, conns: map[*trackedConn]struct{}{}, perHost: perHost{limit: cfg.ConnsPerAddr},
		raft: portshare.NewListener(context.Background(), cfg.Listener.Addr()),
	}
	t.expressPerHost.limit = cfg.ConnsPerAddr
	t.pool = &pool{t: t, peers: map[string]*peer{}}
	return t
}

// Addr is the address of the server port.
func (t *Transport) Addr() net.Addr { return t.cfg.Listener.Addr() }

// RaftListener accepts the incoming raft connections. Closing it does not close the port.
func (t *Transport) RaftListener() net.Listener { return t.raft }

// Serve accepts connections and runs h for HTTP/2 requests until ctx ends or Close is called, and returns when all
// connections and handlers have ended. It returns errors of the listener.
func (t *Transport) Serve(ctx context.Context, h http.Handler) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(ctx, t.Close)
	defer stop()
	h = t.counted(h)
	var err error
	for {
		var c net.Conn
		if c, err = t.cfg.Listener.Accept(); err != nil {
			break
		}
		leave, ok := t.perHost.enter(c.RemoteAddr())
		if !ok {
			t.hints.warn(c.RemoteAddr(), "a peer has too many connections to the server port (limits.rpc_max_conns_per_client)", "limit", t.cfg.ConnsPerAddr)
			c.Close()
			continue
		}
		t.wg.Go(func() { t.serveConn(ctx, &countedConn{Conn: sockets.Quick(c), leave: leave}, h) })
	}
	if t.isDraining() {
		<-ctx.Done()
	}
	if t.isClosed() || errors.Is(err, net.ErrClosed) {
		err = nil
	}
	cancel()
	t.Close()
	t.wg.Wait()
	return err
}

// counted makes Serve and Drain wait for handlers, which http2 runs in its own goroutines.
func (t *Transport) counted(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.wg.Add(1)
		defer t.wg.Done()
		defer t.short(r)()
		h.ServeHTTP(w, r)
	})
}

func (t *Transport) serveConn(ctx context.Context, raw *countedConn, h http.Handler) {
	c := t.track(raw)
	if c == nil {
		return
	}
	goAway := t.goingAway.Wait()
	proto, conn, err := t.classify(c)
	if err == nil && proto != protoGuest {
		t.remember(c, conn)
	}
	switch {
	case err != nil:
		c.Close()
	case proto == protoGuest:
		t.serveGuest(ctx, conn)
		c.Close()
	case proto == protoRaft:
		t.markRaft(c)
		if !t.raft.Offer(conn) {
			c.Close()
		}
	case proto == protoExpress:
		raw.uncount()
		t.serveExpress(context.WithValue(ctx, peerKey{}, c.peer), conn, h, goAway)
		c.Close()
	default:
		ctx = context.WithValue(ctx, peerKey{}, c.peer) // only this goroutine writes it
		limits := http.HTTP2Config{MaxConcurrentStreams: maxStreams, SendPingTimeout: serverIdlePing, PingTimeout: pingTimeout}
		t.serveHTTP2(ctx, conn, h, limits, goAway)
		c.Close()
	}
}

// DialRaft opens a raft connection to another server's port.
func (t *Transport) DialRaft(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.raft.Context(), timeout)
	defer cancel()
	c, _, err := t.dial(ctx, addr, protoRaft)
	return c, err
}

// dial opens a connection for a protocol. over is the TCP connection below a TLS one.
func (t *Transport) dial(ctx context.Context, addr, proto string) (conn net.Conn, over *trackedConn, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.cfg.Handshake)
	defer cancel()
	raw, err := t.cfg.Dial(ctx, addr)
	if err != nil {
		return nil, nil, err
	}
	c := t.track(sockets.Quick(raw))
	if c == nil {
		return nil, nil, net.ErrClosed
	}
	if proto == protoRaft {
		t.markRaft(c)
	}
	if t.cfg.TLS == nil || t.cfg.SendClear {
		if first, ok := firstBytes[proto]; ok {
			if _, err := c.Write([]byte{first}); err != nil {
				c.Close()
				return nil, nil, err
			}
		}
		return c, c, nil
	}
	cfg := t.cfg.TLS.Client()
	cfg.NextProtos = []string{proto}
	if proto == protoExpress { // an older peer would log a failed handshake
		cfg.NextProtos = append(cfg.NextProtos, protoHTTP)
	}
	tc := tls.Client(c, cfg)
	if err := tc.HandshakeContext(ctx); err != nil {
		c.Close()
		if why := t.mismatch(err); why != "" {
			t.hints.warn(hostAddr(addr), why, "err", err)
			return nil, nil, fmt.Errorf("connect to %s: %s: %w", addr, why, err)
		}
		if errors.Is(err, io.EOF) && t.plainPeer() != "" {
			t.hints.warn(hostAddr(addr), "a server closed the TLS handshake: run `berth health` there")
			return nil, nil, fmt.Errorf("connect to %s: tls: %w", addr, err)
		}
		return nil, nil, t.hints.client(addr, t.derived(), err)
	}
	t.remember(c, tc)
	return tc, c, nil
}

// CloseRaft ends all connections of raft for good, so that raft does not wait for the network while it stops.
func (t *Transport) CloseRaft() {
	t.raft.Close()
	t.mu.Lock()
	var open []net.Conn
	for c := range t.conns {
		if c.raft {
			open = append(open, c)
		}
	}
	t.mu.Unlock()
	for _, c := range open {
		c.Close()
	}
}

// markRaft notes that c is a connection of raft.
func (t *Transport) markRaft(c *trackedConn) {
	t.mu.Lock()
	c.raft = true
	t.mu.Unlock()
	if t.raft.Context().Err() != nil {
		c.Close()
	}
}

// Close closes the port and all connections. It may be called more than once.
func (t *Transport) Close() {
	t.mu.Lock()
	if t.closed {
		t.mu.Unlock()
		return
	}
	t.closed = true
	open := slices.Collect(maps.Keys(t.conns))
	t.mu.Unlock()
	t.cfg.Listener.Close()
	t.raft.Close()
	t.pool.close()
	for _, c := range open {
		c.Close()
	}
	t.pool.lanes.Wait()
}

func (t *Transport) isDraining() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.draining && !t.closed
}

func (t *Transport) isClosed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.closed
}

// track adds c to t.conns until it is closed; nil when the transport is closed.
func (t *Transport) track(c net.Conn) *trackedConn {
	tc := &trackedConn{Conn: c, t: t}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		c.Close()
		return nil
	}
	t.conns[tc] = struct{}{}
	return tc
}

// trackedConn removes itself from the transport's conns when it is closed.
type trackedConn struct {
	net.Conn
	t    *Transport
	raft bool
	peer []*x509.Certificate // nil: clear text
	once sync.Once
}

func (c *trackedConn) Close() error {
	err := net.ErrClosed
	c.once.Do(func() {
		c.t.mu.Lock()
		delete(c.t.conns, c)
		c.t.mu.Unlock()
		err = c.Conn.Close()
	})
	return err
}
