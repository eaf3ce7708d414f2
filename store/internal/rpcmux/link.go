package rpcmux

import (
	"bufio"
	"context"
	"errors"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"berth/internal/signal"
)

const (
	tick        = time.Second
	silentTicks = 6 // then the peer counts as dead, as it does on HTTP/2
	maxQueued   = 256 << 10
	readBuffer  = 16 << 10
)

var errSilent = errors.New("the peer does not respond")

// link is one end of a connection. Frames that are sent at about the same time share a write.
type link struct {
	conn  net.Conn
	in    *bufio.Reader
	ctx   context.Context // ends with the connection
	fail  context.CancelCauseFunc
	quiet atomic.Int32  // ticks since the last frame arrived
	wake  chan struct{} // 1 slot: queued has frames
	room  signal.Broadcast

	mu     sync.Mutex // guards queued
	queued []byte
}

func newLink(ctx context.Context, conn net.Conn) *link {
	l := &link{conn: conn, in: bufio.NewReaderSize(conn, readBuffer), wake: make(chan struct{}, 1)}
	l.ctx, l.fail = context.WithCancelCause(ctx)
	return l
}

// send queues a copy of a frame. It never waits, so callers check full before they send a payload.
func (l *link) send(f frame) {
	l.mu.Lock()
	l.queued = appendFrame(l.queued, f)
	l.mu.Unlock()
	signal.Wake(l.wake)
}

func (l *link) full() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.queued) > maxQueued
}

// run passes frames of up to limit bytes to take until the link fails, and closes the connection.
func (l *link) run(limit uint32, take func(frame) error, onTick func()) {
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(l.write)
	loops.Go(func() { l.watch(onTick) })
	for {
		f, err := readFrame(l.in, limit)
		if err == nil {
			l.quiet.Store(0)
			err = take(f)
		}
		if err != nil {
			l.fail(err)
			return
		}
	}
}

func (l *link) write() {
	var batch []byte
	for signal.Await(l.ctx, l.wake) {
		runtime.Gosched() // other goroutines may be about to send
		l.mu.Lock()
		batch, l.queued = l.queued, batch[:0]
		l.mu.Unlock()
		if len(batch) == 0 {
			continue
		}
		l.room.Fire()
		if _, err := l.conn.Write(batch); err != nil {
			return // the reader fails too, after the frames that have arrived
		}
	}
}

// watch counts ticks instead of time, so that a pause of this process does not look like a dead peer.
func (l *link) watch(onTick func()) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case <-l.ctx.Done():
			_ = l.conn.SetDeadline(time.Now()) // TLS may take seconds to close
			_ = l.conn.Close()
			return
		case <-ticker.C:
			if l.quiet.Add(1) > silentTicks {
				l.fail(errSilent)
			}
			l.send(frame{kind: kindPing})
			onTick()
		}
	}
}
