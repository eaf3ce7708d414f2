package dnsproxy

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"berth/dnsproxy/internal/resolve"
	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"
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

// tcpConn is one client connection.
type tcpConn struct {
	s     *Server
	src   netip.AddrPort
	c     *counters
	slots chan struct{} // held by queries that wait for other hosts

	deadline time.Time // for the first byte of the next query
	served   bool      // a query has been handled

	stream stream
	write  sync.Mutex // one write at a time
	later  sync.WaitGroup

	idle    int64 // hostclock.Steady since when it is idle; 0: busy; guarded by the connTable
	pending int   // questions without an answer; guarded by the connTable
}

func (t *tcpConn) close() {
	t.stream.close()
	t.s.conns.remove(t)
}

// serve answers the queries of the connection, not always in order. It returns when the client leaves, is too slow or is
// idle. rest is from answerNow, or nil.
func (t *tcpConn) serve(ctx context.Context, rest func()) {
	stop := context.AfterFunc(ctx, t.stream.abort)
	defer stop()
	defer t.close()
	defer t.later.Wait()
	t.slots = make(chan struct{}, tcpParallel)
	if rest != nil {
		rest()
		t.finishBatch()
	}
	for {
		if !t.stream.begun() && t.stream.read(t.deadline) != nil {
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
		t.finishBatch()
	}
}

// finishBatch records that the queries read so far are answered, or wait for other hosts.
func (t *tcpConn) finishBatch() {
	t.s.conns.answered(t)
	t.served, t.deadline = true, time.Now().Add(t.s.tcpTimes.idle)
}

// tcpScratch is the memory for answering. Idle connections hold none.
type tcpScratch struct {
	q      wire.Query
	out    [socket.MaxReply]byte
	framed []byte
}

var tcpScratches = sync.Pool{New: func() any { return new(tcpScratch) }}

// answerNow answers a single query without blocking. If that takes other hosts or a second write, it
// returns the rest of the work.
func (t *tcpConn) answerNow(ctx context.Context) (rest func()) {
	scratch := tcpScratches.Get().(*tcpScratch)
	defer tcpScratches.Put(scratch)
	q := &scratch.q
	q.Src, q.TCP = t.src, true
	reply, later := t.s.handleGuarded(q, t.stream.next(), scratch.out[:0], t.c)
	if later != nil {
		own := q.Clone()
		return func() { t.askOthers(ctx, own, later) }
	}
	framed := appendMessage(scratch.framed, reply)
	scratch.framed = framed[:0]
	if n := t.stream.writeNow(framed); n < len(framed) {
		unsent := slices.Clone(framed[n:])
		return func() { t.send(unsent) }
	}
	return nil
}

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
		reply, later := t.s.handleGuarded(q, msg, scratch.out[:0], t.c)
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
func (t *tcpConn) askOthers(ctx context.Context, q *wire.Query, p *resolve.Plan) {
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
		t.stream.abort()
		return false
	}
	return true
}

// answerWhole makes the reply to a message. It blocks until there is one; nil means that the client gets none. later is
// the plan, if it has needed other hosts.
func (s *Server) answerWhole(ctx context.Context, q *wire.Query, msg []byte, c *counters) (reply []byte, later *resolve.Plan) {
	if reply, later = s.handleGuarded(q, msg, make([]byte, 0, 1024), c); later != nil {
		reply = s.awaitOthers(ctx, q, later, c)
	}
	return reply, later
}

// awaitOthers makes the reply to a query that needs other hosts.
func (s *Server) awaitOthers(ctx context.Context, q *wire.Query, p *resolve.Plan, c *counters) []byte {
	held := s.admit(q, p, time.Now(), c)
	if held == nil {
		return s.withoutSlot(q, p, nil, c)
	}
	defer s.slots.free(held)
	return s.laterGuarded(ctx, q, p, c)
}
