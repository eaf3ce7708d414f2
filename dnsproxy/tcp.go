package dnsproxy

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// tcpParallel is how many questions of one connection are answered at once.
const tcpParallel = 32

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
	slots chan struct{} // held by questions being answered

	write sync.Mutex // one reply at a time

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

// serve answers the questions of the connection, up to tcpParallel at a time and not always in order. It returns when the
// client leaves, is too slow or is idle.
func (t *tcpConn) serve(ctx context.Context) {
	stop := context.AfterFunc(ctx, func() { t.conn.Close() })
	defer stop()
	var busy sync.WaitGroup
	defer t.conn.Close()
	defer busy.Wait()
	if !t.s.admits(t.s.zones.set.Load(), t.src.Addr()) {
		t.c.refused.Add(1)
		return
	}
	for wait := t.s.tcpTimes.first; ; wait = t.s.tcpTimes.idle {
		msg, err := readMessage(t.conn, wait, t.s.tcpTimes.message, func() { t.s.conns.busy(t) })
		if err != nil {
			return
		}
		t.slots <- struct{}{}
		busy.Go(func() {
			t.answer(ctx, msg)
			<-t.slots
			t.s.conns.answered(t)
		})
	}
}

// answer answers one question.
func (t *tcpConn) answer(ctx context.Context, msg []byte) {
	reply := t.s.answerWhole(ctx, t.src, msg, t.c)
	if reply == nil {
		return
	}
	t.write.Lock()
	defer t.write.Unlock()
	_ = t.conn.SetWriteDeadline(time.Now().Add(t.s.tcpTimes.write))
	if writeMessage(t.conn, reply) != nil {
		t.conn.Close() // the client does not read
	}
}

// answerWhole makes the reply to a message, in full length. It blocks until there is one; nil means that the client gets none.
func (s *Server) answerWhole(ctx context.Context, src netip.AddrPort, msg []byte, c *counters) []byte {
	q := &wire.Query{Src: src, TCP: true}
	out := make([]byte, 0, 1024)
	reply, later := s.respondGuarded(q, msg, out, c)
	if later == nil {
		return reply
	}
	if !s.slots.take(src.Addr()) {
		c.shed.Add(1)
		return q.Fail(out, dns.RcodeServerFailure, wire.NoEDE)
	}
	defer s.slots.free(src.Addr())
	return s.laterGuarded(ctx, q, later, c)
}

// readMessage reads one message. The first byte must arrive within wait, the others within rest after that. begun is
// called after the first byte.
func readMessage(conn net.Conn, wait, rest time.Duration, begun func()) ([]byte, error) {
	var head [2]byte
	_ = conn.SetReadDeadline(time.Now().Add(wait))
	if _, err := io.ReadFull(conn, head[:1]); err != nil {
		return nil, err
	}
	begun()
	_ = conn.SetReadDeadline(time.Now().Add(rest))
	if _, err := io.ReadFull(conn, head[1:]); err != nil {
		return nil, err
	}
	n := int(binary.BigEndian.Uint16(head[:]))
	if n < wire.HeaderLen {
		return nil, io.ErrUnexpectedEOF
	}
	msg := make([]byte, n)
	_, err := io.ReadFull(conn, msg)
	return msg, err
}

// writeMessage writes a message and its length at once.
func writeMessage(conn net.Conn, msg []byte) error {
	_, err := conn.Write(append(wire.Put16(make([]byte, 0, 2+len(msg)), uint16(len(msg))), msg...))
	return err
}
