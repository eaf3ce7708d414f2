package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"time"
)

// goAwayTime is how long Drain waits at least, so that peers learn that they must send new requests elsewhere.
const goAwayTime = 100 * time.Millisecond

// Drain accepts no new connections, tells peers to send new requests elsewhere, and waits up to limit until the accepted
// requests are answered, without those of Config.Long. Call Close after it.
func (t *Transport) Drain(limit time.Duration) {
	t.mu.Lock()
	t.draining = true
	t.mu.Unlock()
	t.cfg.Listener.Close()
	t.goingAway.Fire()
	until := time.Now().Add(limit)
	time.Sleep(min(goAwayTime, limit))
	for t.busy.Load() > 0 && time.Now().Before(until) {
		time.Sleep(5 * time.Millisecond)
	}
}

// truster is a TLS under which a trusted peer can lose that trust.
type truster interface{ Trusts(*x509.Certificate) bool }

// Retire replaces the connections to peers whose certificates are no longer trusted, because they were revoked or their key has left
// the keyring. New requests use new connections at once. The old ones are closed after grace, for which Retire blocks; peers
// then repeat their blocking queries.
func (t *Transport) Retire(ctx context.Context, grace time.Duration) {
	stale := t.stale()
	if len(stale) == 0 {
		return
	}
	t.cfg.Logger.Info("connections under a removed key are replaced", "connections", len(stale))
	t.goingAway.Fire()
	t.pool.renew(stale)
	for _, c := range stale {
		if t.isRaft(c) { // raft dials again by itself
			c.Close()
		}
	}
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
	for _, c := range stale {
		c.Close()
	}
}

// stale are the connections with an untrusted peer.
func (t *Transport) stale() (out []*trackedConn) {
	var trusts func([]*x509.Certificate) bool
	switch k := t.cfg.TLS.(type) {
	case hostTLS:
		trusts = k.Trusts
	case truster:
		trusts = func(chain []*x509.Certificate) bool { return k.Trusts(chain[0]) }
	default:
		return nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for c := range t.conns {
		if c.peer != nil && !trusts(c.peer) {
			out = append(out, c)
		}
	}
	return out
}

func (t *Transport) isRaft(c *trackedConn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return c.raft
}

// remember notes the certificate of the peer of a TLS connection.
func (t *Transport) remember(c *trackedConn, conn net.Conn) {
	tc, ok := conn.(*tls.Conn)
	if !ok {
		return
	}
	if certs := tc.ConnectionState().PeerCertificates; len(certs) > 0 {
		t.mu.Lock()
		c.peer = certs
		t.mu.Unlock()
	}
}

// short counts the requests that Drain waits for.
func (t *Transport) short(r *http.Request) (done func()) {
	if t.cfg.Long != nil && t.cfg.Long(r) {
		return func() {}
	}
	t.busy.Add(1)
	return func() { t.busy.Add(-1) }
}
