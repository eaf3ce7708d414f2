package dnsproxy

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

const (
	// tcpParallel is how many queries of one connection may wait for other hosts.
	tcpParallel = 32
	// tcpBatch is the size from which responses are sent although more queries have arrived.
	tcpBatch = 16 << 10
)

// tcpTimes are the limits of a connection.
type tcpTimes struct {
	first   time.Duration // to the first byte of the first query
	message time.Duration // from the first byte of a message to its last
	write   time.Duration // to take a reply
	idle    time.Duration // without a question under way
}

var defaultTCPTimes = tcpTimes{first: 3 * time.Second, message: 2 * time.Second, write: 2 * time.Second, idle: wire.TCPIdle}

// serveTCP accepts until the listener is closed, then waits for its connections.
func (s *Server) serveTCP(ctx context.Context, l *net.TCPListener) error {
	var conns sync.WaitGroup
	defer conns.Wait()
	defer s.readers.Add(-1)
	c := s.stats.reader()
	for {
		conn, err := l.AcceptTCP()
		if err != nil {
			if ctx.Err() != nil || closedErr(err) {
				return nil
			}
			select { // out of file descriptors
			case <-ctx.Done():
				return nil
			case <-time.After(50 * time.Millisecond):
			}
			continue
		}
		tc := newTCPConn(s, conn, c)
		if !s.conns.add(tc) {
			c.refusedConns.Add(1)
			conn.Close()
			continue
		}
		conns.Go(func() {
			defer s.conns.remove(tc)
			tc.serve(ctx)
		})
	}
}

// tcpConn is one client connection.
type tcpConn struct {
	s     *Server
	conn  *net.TCPConn
	src   netip.AddrPort
	c     *counters
	slots chan struct{} // held by queries that wait for other hosts

	stream *stream
	write  sync.Mutex // one write at a time
	later  sync.WaitGroup

	idle    int64 // unix nanoseconds since when it is idle; 0: busy; guarded by the connTable
	pending int   // questions without an answer; guarded by the connTable
}

func newTCPConn(s *Server, conn *net.TCPConn, c *counters) *tcpConn {
	src := conn.RemoteAddr().(*net.TCPAddr).AddrPort()
	return &tcpConn{
		s: s, conn: conn, c: c, src: netip.AddrPortFrom(src.Addr().Unmap(), src.Port()),
		slots: make(chan struct{}, tcpParallel),
	}
}

// serve answers the queries of the connection, not always in order. It returns when the client leaves, is too slow or is
// idle.
func (t *tcpConn) serve(ctx context.Context) {
	stop := context.AfterFunc(ctx, func() { t.conn.Close() })
	defer stop()
	defer t.conn.Close()
	defer t.later.Wait()
	if !t.s.admits(t.s.zones.set.Load(), t.src.Addr()) {
		t.c.refused.Add(1)
		return
	}
	var err error
	if t.stream, err = newStream(t.conn); err != nil {
		return
	}
	for wait := t.s.tcpTimes.first; ; wait = t.s.tcpTimes.idle {
		if !t.stream.begun() && t.stream.read(time.Now().Add(wait)) != nil {
			return
		}
		t.s.conns.busy(t)
		for deadline := time.Now().Add(t.s.tcpTimes.message); !t.stream.complete(); {
			if t.stream.read(deadline) != nil {
				return
			}
		}
		if !t.answerArrived(ctx) {
			return
		}
		t.s.conns.answered(t)
	}
}

// tcpScratch is the memory for answering. Idle connections hold none.
type tcpScratch struct {
	q      wire.Query
	out    [socket.MaxReply]byte
	framed []byte
}

var tcpScratches = sync.Pool{New: func() any { return new(tcpScratch) }}

// answerArrived answers the queries that have been read. Responses from memory share one write; only a query for other
// hosts gets a goroutine. false: the connection has to be closed.
func (t *tcpConn) answerArrived(ctx context.Context) bool {
	scratch := tcpScratches.Get().(*tcpScratch)
	defer tcpScratches.Put(scratch)
	q := &scratch.q
	q.Src, q.TCP = t.src, true
	flush := func() bool {
		sent := t.send(scratch.framed)
		scratch.framed = scratch.framed[:0]
		return sent
	}
	for t.stream.complete() {
		msg := t.stream.next()
		if len(msg) < wire.HeaderLen {
			flush()
			return false
		}
		reply, later := t.s.respondGuarded(q, msg, scratch.out[:0], t.c)
		scratch.framed = appendMessage(scratch.framed, reply)
		if (later != nil || len(scratch.framed) >= tcpBatch) && !flush() {
			return false
		}
		if later != nil {
			t.askOthers(ctx, q.Clone(), later)
		}
	}
	return flush()
}

// askOthers starts to answer a query that needs other hosts. It waits while tcpParallel others do.
func (t *tcpConn) askOthers(ctx context.Context, q *wire.Query, p *plan) {
	t.slots <- struct{}{}
	t.s.conns.busy(t)
	t.later.Go(func() {
		t.send(appendMessage(nil, t.s.awaitOthers(ctx, q, p, t.c)))
		<-t.slots
		t.s.conns.answered(t)
	})
}

// send closes the connection and returns false if the client does not read.
func (t *tcpConn) send(framed []byte) bool {
	if len(framed) == 0 {
		return true
	}
	t.write.Lock()
	defer t.write.Unlock()
	if t.stream.write(framed, t.s.tcpTimes.write) != nil {
		t.conn.Close()
		return false
	}
	return true
}

// answerWhole makes the reply to a message, in full length. It blocks until there is one; nil means that the client gets none.
func (s *Server) answerWhole(ctx context.Context, src netip.AddrPort, msg []byte, c *counters) []byte {
	q := &wire.Query{Src: src, TCP: true}
	reply, later := s.respondGuarded(q, msg, make([]byte, 0, 1024), c)
	if later == nil {
		return reply
	}
	return s.awaitOthers(ctx, q, later, c)
}

// awaitOthers makes the reply to a query that needs other hosts, or SERVFAIL if too many wait already.
func (s *Server) awaitOthers(ctx context.Context, q *wire.Query, p *plan, c *counters) []byte {
	if !s.slots.take(q.Src.Addr()) {
		c.shed.Add(1)
		return q.Fail(nil, dns.RcodeServerFailure, wire.NoEDE)
	}
	defer s.slots.free(q.Src.Addr())
	return s.laterGuarded(ctx, q, p, c)
}
