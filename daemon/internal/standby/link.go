package standby

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"syscall"
	"time"

	"berth/dnsproxy"
	"berth/internal/signal"
)

const (
	heartbeat = time.Second
	// takeLimit covers the time in which the standby finishes its queries.
	takeLimit = 4 * time.Second
)

// Link is an agent's side: a socket store whose sockets the standby has too. Without a standby it is just the store. Open,
// Run and Close must not overlap.
type Link struct {
	dnsproxy.SocketStore

	path      string
	log       *slog.Logger
	conn      *conn // nil: there is no standby
	changed   chan struct{}
	connected chan struct{}
}

// Open tells the standby at path to stop reading, and adds its sockets to store. Queries wait in them until the agent reads.
func Open(path string, store dnsproxy.SocketStore, log *slog.Logger) *Link {
	l := &Link{SocketStore: store, path: path, log: log, changed: make(chan struct{}, 1), connected: make(chan struct{}, 1)}
	theirs := l.connect(context.Background())
	defer theirs.close()
	own := store.Names() // systemd has held the same sockets
	for addr := range theirs {
		if slices.Contains(own, addr) {
			continue
		}
		if err := theirs.copyTo(store, addr); err != nil {
			log.Warn("the standby's sockets cannot be used", "addr", addr, "err", err)
		}
	}
	return l
}

func dial(path string) (*conn, error) {
	c, err := net.DialUnix(network, nil, &net.UnixAddr{Name: path, Net: network})
	if err != nil {
		return nil, err
	}
	return &conn{c}, nil
}

// connect returns the standby's sockets, if there is a standby.
func (l *Link) connect(ctx context.Context) socketSet {
	c, err := dial(l.path)
	if err != nil {
		return nil
	}
	_ = c.SetReadDeadline(time.Now().Add(takeLimit)) // the read reports a closed connection
	defer context.AfterFunc(ctx, func() { _ = c.SetReadDeadline(time.Now()) })()
	var reply message
	if err = c.send(msgTake); err == nil {
		reply, err = c.receive()
	}
	if err != nil {
		l.log.Debug("the standby does not respond, or serves another agent", "err", err)
		c.close()
		return nil
	}
	l.conn = c
	signal.Wake(l.changed)
	signal.Wake(l.connected)
	return reply.sockets
}

// Add implements dnsproxy.SocketStore.
func (l *Link) Add(addr string, conns []syscall.Conn) error {
	defer signal.Wake(l.changed)
	return l.SocketStore.Add(addr, conns)
}

// Remove implements dnsproxy.SocketStore.
func (l *Link) Remove(addr string) error {
	defer signal.Wake(l.changed)
	return l.SocketStore.Remove(addr)
}

// Connected gets a value each time that a standby is found.
func (l *Link) Connected() <-chan struct{} { return l.connected }

// Run keeps the standby from reading until ctx ends, and sends it the sockets that the agent binds. It also finds a standby
// that starts later, or that has taken over while this process was frozen.
func (l *Link) Run(ctx context.Context) {
	tick := time.NewTicker(heartbeat)
	defer tick.Stop()
	for {
		l.send(func(c conn) error { return c.send(msgAlive) })
		if l.conn == nil {
			l.connect(ctx).close()
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		case <-l.changed:
			l.sendSockets()
		}
	}
}

func (l *Link) sendSockets() { l.send(func(c conn) error { return c.sendSockets(l.SocketStore) }) }

// send drops a connection that fails.
func (l *Link) send(write func(conn) error) {
	if l.conn != nil && write(*l.conn) != nil {
		l.conn.close()
		l.conn = nil
	}
}

// Close ends the agent's turn. Before a restart the standby lets queries wait for the next agent, for a moment.
func (l *Link) Close(restart bool) {
	if len(l.changed) > 0 {
		l.sendSockets()
	}
	if !restart {
		l.send(func(c conn) error { return c.send(msgYield) })
	}
	if l.conn != nil {
		l.conn.close()
	}
}

// Yield tells the standby at path that an agent could not start, and reports whether there is a standby.
func Yield(path string) bool {
	c, err := dial(path)
	if err != nil {
		return false
	}
	defer c.close()
	return c.send(msgYield) == nil
}
