package connlimit

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"berth/httpapi/internal/web"
	"berth/internal/host/hostclock"
)

// When all connections are taken, a new one replaces one that has been in its state for this long.
const (
	idleGrace = 100 * time.Millisecond // it has no request
	busyGrace = 5 * time.Second        // its client sends or reads slowly
)

// descriptors is the API's share of the process's file descriptors: half of them, so that DNS,
// checks and raft always have the others. Requests that wait may hold three quarters of the share,
// so that TTL updates and registrations get through. It is safe for concurrent use.
type descriptors struct {
	ofProcess  int
	maxConns   int
	maxWaiting int64
	waiting    atomic.Int64

	mu    sync.Mutex // guards conns
	conns map[*limitedConn]struct{}
}

func newDescriptors(ofProcess int) *descriptors {
	conns := ofProcess / 2
	return &descriptors{ofProcess: ofProcess, maxConns: conns, maxWaiting: int64(conns - conns/4),
		conns: map[*limitedConn]struct{}{}}
}

// take counts a connection, if need be in the place of another one, which it closes.
func (d *descriptors) take(c *limitedConn) bool {
	d.mu.Lock()
	var old *limitedConn
	if len(d.conns) >= d.maxConns {
		if old = d.replaceable(); old == nil {
			d.mu.Unlock()
			return false
		}
		delete(d.conns, old)
	}
	d.conns[c] = struct{}{}
	d.mu.Unlock()
	if old != nil {
		_ = old.Close()
	}
	return true
}

// replaceable prefers a connection without a request. It never returns one with a blocking query.
func (d *descriptors) replaceable() (slow *limitedConn) {
	now := hostclock.Steady(time.Now())
	for c := range d.conns {
		switch age := time.Duration(now - c.changed.Load()); {
		case !c.busy.Load() && age >= idleGrace:
			return c
		case age >= busyGrace && c.waiting.Load() == 0:
			slow = c
		}
	}
	return slow
}

func (d *descriptors) release(c *limitedConn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.conns, c)
}

// refusal says that there are too many of something, and what to do.
func (d *descriptors) refusal(what string, limit int64) string {
	return fmt.Sprintf("Too many %s: the limit is %d, because this agent may open %d files. "+
		"Raise that with LimitNOFILE or ulimit -n, or try again later\n", what, limit, d.ofProcess)
}

// noteFull records a refusal for lack of file descriptors.
func (l *Limiter) noteFull(what string) {
	l.overload.Note(l.cfg.Logger, fmt.Errorf("the API refuses %s, to leave some of its %d file descriptors "+
		"to DNS, checks and raft: raise LimitNOFILE or ulimit -n", what, l.descriptors.ofProcess))
}

// AdmitWaiting counts a request that waits, until done is called.
func (l *Limiter) AdmitWaiting(w http.ResponseWriter, r *http.Request) (done func(), err error) {
	d := l.descriptors
	if d.waiting.Add(1) > d.maxWaiting {
		d.waiting.Add(-1)
		l.noteFull("blocking queries")
		if r.ProtoMajor == 1 {
			w.Header().Set("Connection", "close")
		}
		return nil, web.StatusError(http.StatusTooManyRequests, d.refusal("blocking queries", d.maxWaiting))
	}
	conn, _ := r.Context().Value(connKey{}).(*limitedConn)
	if conn == nil { // Handler is used without Run
		return func() { d.waiting.Add(-1) }, nil
	}
	conn.waiting.Add(1)
	return func() {
		conn.changed.Store(hostclock.Steady(time.Now()))
		conn.waiting.Add(-1)
		d.waiting.Add(-1)
	}, nil
}

// connKey is the context key for the *limitedConn of a request.
type connKey struct{}

// ConnContext is for http.Server.ConnContext.
func ConnContext(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, limitedOf(conn))
}

// ConnState is for http.Server.ConnState.
func ConnState(conn net.Conn, state http.ConnState) {
	if c := limitedOf(conn); c != nil {
		c.changed.Store(hostclock.Steady(time.Now()))
		c.busy.Store(state == http.StateActive)
	}
}

func limitedOf(conn net.Conn) *limitedConn {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	c, _ := conn.(*limitedConn)
	return c
}
