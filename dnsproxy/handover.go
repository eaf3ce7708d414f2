package dnsproxy

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"berth/dnsproxy/socket"
)

// SocketStore holds sockets open between one server and the next, by their address. Queries that
// arrive in between wait in the sockets instead of being refused.
type SocketStore interface {
	Names() []string
	// Open returns copies of the sockets, which the caller closes.
	Open(addr string) []*os.File
	Add(addr string, conns []syscall.Conn) error
	Remove(addr string) error
}

// adopt takes the stored sockets of the wanted addresses, and releases all others.
func (l *listeners) adopt(wanted []string) {
	if l.store == nil {
		return
	}
	for _, addr := range l.store.Names() {
		if !slices.Contains(wanted, addr) {
			l.unstore(addr)
			continue
		}
		b, err := socket.Adopt(addr, l.store.Open(addr))
		if err == nil {
			err = b.OpenReaders()
		}
		if err != nil {
			l.log.Warn("stored dns sockets cannot be used, binding new ones", "err", err)
			l.unstore(addr)
			continue
		}
		l.bound = append(l.bound, b)
	}
}

// bind binds addr and stores its sockets.
func (l *listeners) bind(addr string) (*socket.Binding, error) {
	b, err := socket.Listen(addr)
	if err != nil {
		return nil, err
	}
	l.storeSockets(addr, b)
	if err := b.OpenReaders(); err != nil {
		l.unstore(addr)
		return nil, err
	}
	return b, nil
}

func (l *listeners) storeSockets(addr string, b *socket.Binding) {
	if l.store == nil || strings.HasSuffix(addr, ":0") {
		return
	}
	if err := l.store.Add(addr, b.Conns()); err != nil {
		l.log.Warn("dns sockets cannot be stored, so a restart will refuse queries for a moment",
			"addr", addr, "err", err)
	}
}

func (l *listeners) unstore(addr string) {
	if l.store == nil {
		return
	}
	if err := l.store.Remove(addr); err != nil {
		l.log.Warn("stored dns sockets cannot be released", "addr", addr, "err", err)
	}
}

// stopReading leaves further queries in the sockets. Responses can still be sent.
func (l *listeners) stopReading() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	for _, b := range l.bound {
		if b.Acceptor != nil {
			_ = b.Acceptor.Close()
		}
		for _, r := range b.Readers {
			r.Stop()
		}
	}
}

const (
	// quietLimit is how long a stopping server goes on as usual while queries wait for upstreams.
	quietLimit = 2 * time.Second
	// lastLimit is for what is in flight when reading has stopped. New queries wait that long.
	lastLimit = 100 * time.Millisecond
	drainPoll = time.Millisecond
)

// drain lets the queries in flight finish, and stops reading at a moment when there are none.
func (s *Server) drain() {
	await := func(limit time.Duration, done func() bool) {
		for began := time.Now(); !done() && time.Since(began) < limit; {
			time.Sleep(drainPoll)
		}
	}
	await(quietLimit, func() bool { return s.slots.inUse() == 0 })
	s.listeners.stopReading()
	await(lastLimit, func() bool {
		return s.readers.Load() == 0 && s.slots.inUse() == 0 && s.conns.size() == 0
	})
}
