//go:build !portable

package socket

import (
	"net"
	"runtime"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// A reader is busy while busyCount datagrams arrive within busyWindow: 2,000 a second.
	busyCount  = 32
	busyWindow = 16 * time.Millisecond
	// pollLimit is the longest wait in the kernel, and so the time to notice a stop.
	pollLimit = 5 * time.Millisecond
	// shortSlice is the shortest time slice. From Linux 6.12 on, it lets a thread run sooner after it
	// wakes, with the same share of the CPU. Older kernels ignore it.
	shortSlice = 100 * time.Microsecond
)

// Reader serves one UDP socket.
//
// It usually waits in Go's poller, which is cheapest for a query now and then. Under load that delays
// responses by milliseconds. If an idle thread waits in the poller, each datagram wakes it, and it takes
// the CPU from the reader. If none does, nobody notices the upstreams' responses. So a busy reader goes
// direct: it hides its socket and the lines from the poller, and waits for both in the kernel.
type Reader struct {
	socket  *gated
	stopped atomic.Bool

	// Only the goroutine of Serve uses what follows.
	batch  *Batch
	lines  *Lines
	direct bool
	count  int // datagrams since the time below
	since  time.Time
}

// newReader owns conn, even after an error.
func newReader(conn *net.UDPConn) (*Reader, error) {
	fd, err := takeSocket(conn)
	if err != nil {
		return nil, err
	}
	socket, err := newGated(fd)
	return &Reader{socket: socket}, err
}

func (r *Reader) close() { r.socket.close() }

// Serve calls handle for each batch of n datagrams and sends its replies, until the reader is stopped or
// its binding is closed. Under load it also reads lines.
func (r *Reader) Serve(lines *Lines, handle func(b *Batch, n int)) {
	r.lines, r.batch = lines, newBatch(r.socket, r.write)
	defer r.setDirect(false)
	receive := func(uintptr) bool { return r.receive() }
	for !r.stopped.Load() {
		r.batch.reset()
		if r.direct {
			r.awaitDirect()
		} else if r.socket.await(receive) != nil {
			return
		}
		handle(r.batch, r.batch.got)
		r.batch.Flush()
		r.noteLoad(r.batch.got)
	}
}

// Stop ends Serve and leaves further datagrams in the socket. Replies can still be sent.
func (r *Reader) Stop() {
	r.stopped.Store(true)
	r.socket.interrupt()
}

func (r *Reader) receive() (done bool) {
	_ = r.socket.Control(func(fd uintptr) { done = r.batch.recvmmsg(fd) })
	return done
}

// awaitDirect waits for the socket or the lines, and reads those that are ready.
func (r *Reader) awaitDirect() {
	polls := [2]unix.PollFd{{Events: unix.POLLIN}, {Events: unix.POLLIN}}
	active := false
	_ = r.socket.Control(func(socket uintptr) {
		_ = r.lines.epoll.Control(func(lines uintptr) {
			polls[0].Fd, polls[1].Fd = int32(socket), int32(lines)
			active = poll(polls[:])
		})
	})
	if polls[1].Revents != 0 {
		r.lines.readReady()
	}
	if polls[0].Revents != 0 {
		r.receive()
	}
	r.setDirect(active)
}

// poll waits for an event or a signal, and reports whether one came within pollLimit.
func poll(fds []unix.PollFd) bool {
	limit := unix.NsecToTimespec(int64(pollLimit))
	n, err := unix.Ppoll(fds, &limit, nil)
	return n > 0 || err == unix.EINTR
}

// write calls send until it is done, and waits for room in between.
func (r *Reader) write(send func(fd uintptr) bool) error {
	for {
		done := false
		if err := r.socket.Control(func(fd uintptr) { done = send(fd) }); done || err != nil || r.stopped.Load() {
			return err
		}
		r.setDirect(false) // the lines serve other addresses too, so they must not wait for this one
		_ = r.socket.Control(func(fd uintptr) { poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}) })
	}
}

func (r *Reader) noteLoad(datagrams int) {
	if r.count += datagrams; r.count < busyCount {
		return
	}
	now := time.Now()
	r.setDirect(now.Sub(r.since) < busyWindow)
	r.count, r.since = 0, now
}

// setDirect changes how the reader waits. A goroutine that waits in the kernel keeps one of Go's
// GOMAXPROCS slots for a while, so only one reader goes direct, and never with the only slot.
func (r *Reader) setDirect(direct bool) {
	if direct == r.direct || direct && !r.lines.claim() {
		return
	}
	r.direct = direct
	r.socket.mute(direct)
	if !direct {
		r.lines.release()
		setSlice(0)
		runtime.UnlockOSThread()
		return
	}
	runtime.Gosched() // wakes a thread, which takes this one's place in the poller
	runtime.LockOSThread()
	setSlice(shortSlice)
}

// setSlice sets the time slice of this thread; 0 is the default. It leaves other policies alone.
func setSlice(slice time.Duration) {
	if attr, err := unix.SchedGetAttr(0, 0); err == nil && attr.Policy == unix.SCHED_NORMAL {
		attr.Runtime = uint64(slice)
		_ = unix.SchedSetAttr(0, attr, 0)
	}
}
