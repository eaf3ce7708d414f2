package transport

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"berth/internal/backoff"
	"berth/store/internal/rpcmux"
)

const (
	// expressFrom is the number of requests within a second that pays for another connection.
	expressFrom = 20
	// expressRetry is the pause after a peer has refused one, as releases up to 0.2.0 do.
	expressRetry = 30 * time.Second
)

// lane is a peer's express connection, which exists only under load.
type lane struct {
	conn atomic.Pointer[expressConn]

	mu       sync.Mutex // guards the rest
	since    time.Time
	requests int  // since then
	busy     bool // a goroutine opens or runs the connection
}

type expressConn struct {
	*rpcmux.Client
	over *trackedConn
}

// due counts a request, and reports whether the caller must open the connection.
func (l *lane) due(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.since) > time.Second {
		l.since, l.requests = now, 0
	}
	if l.requests++; l.busy || l.requests < expressFrom {
		return false
	}
	l.busy = true
	return true
}

func (l *lane) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conn.Store(nil)
	l.busy = false
}

// Call is RoundTrip for a request that does not wait for changes. body has all that req.Body returns.
func (t *Transport) Call(req *http.Request, body []byte) (*http.Response, error) {
	if conn := t.pool.express(req.URL.Host); conn != nil {
		if resp, err := conn.RoundTrip(req, body); !errors.Is(err, rpcmux.ErrNotSent) {
			return resp, err
		}
	}
	return t.RoundTrip(req)
}

// express returns the express connection to addr, or nil. No request waits for one to open.
func (p *pool) express(addr string) *expressConn {
	p.mu.Lock()
	defer p.mu.Unlock()
	pr := p.peers[addr]
	if pr == nil {
		return nil
	}
	conn := pr.lane.conn.Load()
	if conn == nil && pr.lane.due(time.Now()) {
		p.lanes.Go(func() { p.runLane(pr, addr) })
	}
	return conn
}

func (p *pool) runLane(pr *peer, addr string) {
	defer pr.lane.release()
	renewals := p.renewals.Load()
	var client *rpcmux.Client
	conn, over, err := p.t.dial(pr.ctx, addr, protoExpress)
	if err == nil {
		if client, err = rpcmux.NewClient(pr.ctx, conn, p.t.cfg.Handshake); err != nil {
			_ = over.Close()
		}
	}
	if err != nil {
		p.t.cfg.Logger.Debug("no express connection, going on with HTTP/2", "peer", addr, "err", err)
		_ = backoff.Sleep(pr.ctx, expressRetry)
		return
	}
	pr.lane.conn.Store(&expressConn{client, over})
	if p.renewals.Load() != renewals { // the handshake may have used a former certificate
		client.Retire()
	}
	client.Run()
}

func (t *Transport) serveExpress(ctx context.Context, conn net.Conn, h http.Handler, goAway <-chan struct{}) {
	if t.isDraining() {
		return
	}
	if leave, ok := t.expressPerHost.enter(conn.RemoteAddr()); ok {
		defer leave()
		rpcmux.Serve(ctx, conn, h, goAway, t.cfg.Logger)
	}
}
