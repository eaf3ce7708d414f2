package transport

import (
	"net"
	"sync"
)

// perHost limits the incoming connections from one host.
type perHost struct {
	limit int // 0: none

	mu   sync.Mutex // guards open
	open map[string]int
}

// enter counts a connection from addr until leave is called, once. ok is false when there are too many.
func (c *perHost) enter(addr net.Addr) (leave func(), ok bool) {
	if c.limit <= 0 {
		return func() {}, true
	}
	host := hostOf(addr)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.open[host] >= c.limit {
		return nil, false
	}
	if c.open == nil {
		c.open = map[string]int{}
	}
	c.open[host]++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.open[host]--; c.open[host] == 0 {
			delete(c.open, host)
		}
	}, true
}

func hostOf(addr net.Addr) string {
	host, _, err := net.SplitHostPort(addr.String())
	if err != nil {
		return addr.String()
	}
	return host
}

// countedConn calls leave when it is closed.
type countedConn struct {
	net.Conn
	once  sync.Once
	leave func()
}

func (c *countedConn) uncount() { c.once.Do(c.leave) }

func (c *countedConn) Close() error {
	c.uncount()
	return c.Conn.Close()
}
