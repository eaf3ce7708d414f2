package connlimit

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"berth/httpapi/internal/web"
	"berth/internal/host/hostclock"
	"berth/internal/host/sockets"
)

const refusalFormat = "HTTP/1.1 429 Too Many Requests\r\n" +
	"Content-Type: text/plain\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s"

const (
	refusalTime = 500 * time.Millisecond // for each step of a refusal
	maxRefusals = 64                     // refusals at the same time; further connections are closed without an answer
)

// limitedListener counts connections by client address. It is safe for concurrent use.
type limitedListener struct {
	net.Listener
	limiter   *Limiter
	perClient int  // 0: no limit
	total     int  // 0: no limit
	secure    bool // TLS: a refused client gets no answer, since it could not read plain text

	mu       sync.Mutex // guards the fields below
	open     int
	byClient map[netip.Addr]int
	spares   int // not counted above
	refusing int
	wg       sync.WaitGroup // running refusals
}

// Listener applies the limits to a listener. secure says that TLS is served on top of it.
func (l *Limiter) Listener(inner net.Listener, secure bool) net.Listener {
	return &limitedListener{Listener: inner, limiter: l, perClient: l.cfg.PerClient, total: l.cfg.PerListener, secure: secure,
		byClient: make(map[netip.Addr]int)}
}

// Accept returns the next connection within the limits. It answers and closes the others.
func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		addr := web.ClientOf(conn.RemoteAddr().String())
		over, ok := l.take(addr)
		if !ok {
			l.refuse(conn, l.limiter.noteExcess(over))
			continue
		}
		d, c := l.limiter.descriptors, &limitedConn{Conn: sockets.Quick(conn), over: over}
		c.changed.Store(hostclock.Steady(time.Now()))
		c.release = sync.OnceFunc(func() {
			l.release(addr, over != nil)
			d.release(c)
		})
		if d.take(c) {
			return c, nil
		}
		c.release()
		l.limiter.noteFull("connections")
		l.refuse(conn, d.refusal("connections", int64(d.maxConns)))
	}
}

// Close stops listening and waits for running refusals.
func (l *limitedListener) Close() error {
	err := l.Listener.Close()
	l.wg.Wait()
	return err
}

// take counts a connection. If that is over a limit, take returns which, and counts it as a spare
// one; ok is false if there is none left.
func (l *limitedListener) take(addr netip.Addr) (over *excess, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case addr.IsValid() && l.perClient > 0 && l.byClient[addr] >= l.perClient:
		over = &excess{from: addr, limit: l.perClient}
	case l.total > 0 && l.open >= l.total:
		over = &excess{limit: l.total}
	default:
		l.open++
		l.byClient[addr]++
		return nil, true
	}
	if l.spares == maxSpare {
		return over, false
	}
	l.spares++
	return over, true
}

func (l *limitedListener) release(addr netip.Addr, spare bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if spare {
		l.spares--
		return
	}
	l.open--
	if l.byClient[addr]--; l.byClient[addr] == 0 {
		delete(l.byClient, addr)
	}
}

// refuse answers with 429 and closes the connection.
func (l *limitedListener) refuse(conn net.Conn, text string) {
	l.mu.Lock()
	busy := l.secure || l.refusing >= maxRefusals
	if !busy {
		l.refusing++
		l.wg.Add(1)
	}
	l.mu.Unlock()
	if busy {
		_ = conn.Close()
		return
	}
	go func() {
		defer l.wg.Done()
		answerRefused(conn, text)
		l.mu.Lock()
		l.refusing--
		l.mu.Unlock()
	}()
}

// answerRefused waits for the beginning of the request, since an answer before it confuses clients. After
// the answer it waits for the rest: if it closed the connection at once, a client that is still sending
// could lose the answer. Errors only mean that the client has disconnected.
func answerRefused(conn net.Conn, text string) {
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(refusalTime))
	_, _ = conn.Read(make([]byte, 512))
	_ = conn.SetDeadline(time.Now().Add(refusalTime))
	if _, err := fmt.Fprintf(conn, refusalFormat, len(text), text); err != nil {
		return
	}
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
	_, _ = io.CopyN(io.Discard, conn, 64<<10)
}

// limitedConn counts as open until it is closed.
type limitedConn struct {
	net.Conn
	release func()
	over    *excess // set for a spare connection

	busy    atomic.Bool  // it has a request
	changed atomic.Int64 // when busy was set, hostclock.Steady
	waiting atomic.Int32 // its blocking queries
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	c.release()
	return c.Conn.Close()
}
