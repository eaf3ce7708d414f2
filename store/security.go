package store

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"berth/internal/backoff"
	"berth/internal/host/hostnet"
	"berth/store/transport"
)

// openTLS chooses the security of the server port: TLS as configured, else mutual TLS with host certificates or with
// those made from the gossip key, else clear text, with a warning if other hosts can reach the ports.
func (c *cluster) openTLS() error {
	c.certs.possible = c.certs.possible && c.lan.Encrypted()
	switch {
	case c.lostCredentials(), c.cfg.Isolated && (c.cfg.TLS != nil || !c.lan.Encrypted() || c.cfg.Gossip.TakeClear):
		return c.isolate()
	case c.cfg.TLS != nil:
		c.tls = c.cfg.TLS
	case c.lan.Encrypted():
		k, err := transport.NewKeyTLS(c.lan.Keys)
		if err != nil {
			return err
		}
		c.tls = hostTLS{&c.certs, k}
	case c.cfg.DataDir != "" && !c.cfg.Net.local():
		c.log.Warn("no encrypt key is set: gossip and the server port are in clear text, and anybody who reaches them can change the catalog")
	}
	return nil
}

// retireGrace is how long requests may still run on connections that were made with a removed key.
const (
	retireLook  = time.Second
	retireGrace = 5 * time.Second
)

// retireKeys closes connections that were made with a key that is no longer in the keyring.
func (c *cluster) retireKeys(ctx context.Context) error {
	k, ok := c.tls.(hostTLS)
	if !ok {
		return nil
	}
	tick := time.NewTicker(retireLook)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if c.certs.roster() != nil {
			c.mendCredentials()
		} else if k.derived.Shrunk() {
			c.trans.Retire(ctx, retireGrace)
		}
	}
}

var errCut = errors.New("link is cut")

// dropDial dials unless drop says that the link is cut; connections die when it is cut later.
func dropDial(d hostnet.Network, drop func(addr string) bool) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		for drop(addr) { // packets vanish: no refusal comes back, and TCP tries again
			if backoff.Sleep(ctx, 100*time.Millisecond) != nil {
				return nil, errCut
			}
		}
		c, err := d.DialContext(ctx, "tcp", addr)
		if err != nil {
			return nil, err
		}
		return &cutConn{Conn: c, cut: func() bool { return drop(addr) }, closed: make(chan struct{})}, nil
	}
}

// cutConn loses all data while its link is cut, as a partition does.
type cutConn struct {
	net.Conn
	cut    func() bool
	once   sync.Once
	closed chan struct{}
}

// Close ends a Read that waits for the link.
func (c *cutConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// Write loses p while the link is cut.
func (c *cutConn) Write(p []byte) (int, error) {
	if c.cut() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// Read returns nothing while the link is cut.
func (c *cutConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	for n > 0 && c.cut() { // TCP would retransmit after the cut heals
		select {
		case <-c.closed:
			return 0, net.ErrClosed
		case <-time.After(10 * time.Millisecond):
		}
	}
	return n, err
}
