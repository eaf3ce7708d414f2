package dnsproxy

import (
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"berth/dnsproxy/socket"
	"berth/internal/backoff"
)

const (
	// detachAfter is the longest time that a connection stays in the accept loop. It is below all tcpTimes.
	detachAfter = 100 * time.Millisecond
	// acceptPause follows an error, such as a lack of file descriptors.
	acceptPause = 50 * time.Millisecond
)

// acceptLoop serves the usual connection itself: one query, a response from memory, the end. Any other
// connection is detached, which gives it a goroutine, so the loop never waits for a client.
type acceptLoop struct {
	s        *Server
	c        *counters
	acceptor *socket.Acceptor
	watched  map[int]*tcpConn // by descriptor
	timed    bool             // the acceptor has a deadline
	detached sync.WaitGroup
	buf      [streamBuffer]byte
}

// serveTCP accepts until the acceptor is closed, then waits for its connections.
func (s *Server) serveTCP(ctx context.Context, acceptor *socket.Acceptor) error {
	l := &acceptLoop{s: s, c: s.stats.reader(), acceptor: acceptor, watched: map[int]*tcpConn{}}
	defer l.detached.Wait()
	defer s.readers.Add(-1)
	for {
		err := l.serveReady(ctx)
		if err == nil {
			continue
		}
		for _, t := range l.watched {
			l.detach(ctx, t, nil)
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			l.timed = false
			acceptor.SetDeadline(time.Time{})
		} else if closedErr(err) || backoff.Sleep(ctx, acceptPause) != nil {
			return nil
		}
	}
}

// serveReady waits for work and does it. It accepts last, when ended connections have made room.
func (l *acceptLoop) serveReady(ctx context.Context) error {
	ready, err := l.acceptor.Wait()
	for _, fd := range ready {
		if t := l.watched[fd]; t != nil {
			l.advance(ctx, t)
		}
	}
	if slices.Contains(ready, socket.Incoming) {
		return l.accept(ctx)
	}
	return err
}

func (l *acceptLoop) accept(ctx context.Context) error {
	fd, src, err := l.acceptor.Accept()
	if errors.Is(err, syscall.EAGAIN) {
		return nil
	}
	if err != nil {
		return err
	}
	t := &tcpConn{s: l.s, c: l.c, src: src, stream: stream{fd: fd}, deadline: time.Now().Add(l.s.tcpTimes.first)}
	switch {
	case !l.s.conns.add(t):
		l.c.refusedConns.Add(1)
		t.close()
	case !l.s.admits(src.Addr()):
		l.c.refused.Add(1)
		t.close()
	default:
		l.advance(ctx, t)
	}
	return nil
}

// advance reads what has arrived. Afterwards the connection is watched, detached or closed.
func (l *acceptLoop) advance(ctx context.Context, t *tcpConn) {
	switch err := t.stream.readNow(l.buf[:]); {
	case errors.Is(err, syscall.EAGAIN):
		l.watch(ctx, t)
	case err != nil:
		delete(l.watched, t.stream.fd)
		t.close()
	case t.served || !t.stream.single():
		l.detach(ctx, t, nil)
	default:
		l.s.conns.busy(t)
		if rest := t.answerNow(ctx); rest != nil {
			l.detach(ctx, t, rest)
			return
		}
		t.finishBatch()
		l.watch(ctx, t)
	}
}

func (l *acceptLoop) watch(ctx context.Context, t *tcpConn) {
	if l.watched[t.stream.fd] != nil {
		return
	}
	if l.acceptor.Watch(t.stream.fd) != nil {
		l.detach(ctx, t, nil)
		return
	}
	l.watched[t.stream.fd] = t
	if !l.timed {
		l.timed = true
		l.acceptor.SetDeadline(time.Now().Add(detachAfter))
	}
}

// detach gives a connection its goroutine. rest is from tcpConn.answerNow, or nil.
func (l *acceptLoop) detach(ctx context.Context, t *tcpConn, rest func()) {
	if fd := t.stream.fd; l.watched[fd] != nil {
		delete(l.watched, fd)
		l.acceptor.Unwatch(fd)
	}
	t.stream.detach()
	l.detached.Go(func() { t.serve(ctx, rest) })
}
