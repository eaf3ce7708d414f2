package credentials

import (
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// An agent calls the servers of its roster every two seconds. One that only lacks the newest roster soon stops refusing.
	refusalsLast  = 5 * time.Second
	refusalsPause = 10 * time.Second
	minRefusals   = 3
	maxCallers    = 64

	// crypto/tls does not export the type of a received alert, so it is compared by its text.
	badCertificate = tls.AlertError(42)
)

// callers notices hosts that keep calling, and refuse this host's certificate. In TLS 1.3 the caller verifies
// first, so that is all that a server sees of a cluster with another authority. The zero value is ready.
type callers struct {
	mu   sync.Mutex
	open map[string]refusals // by IP address
}

type refusals struct {
	first, last time.Time
	count       int
}

// Handshaken takes the result of an incoming handshake. Only the caller's alert about this host's certificate is a
// refusal: a handshake that times out or is cut off says nothing about the caller's cluster.
func (h TLS) Handshaken(from net.Addr, s tls.ConnectionState, err error) {
	if s.ServerName != hostServerName {
		return
	}
	c := &h.certs.callers
	ip, _, _ := net.SplitHostPort(from.String())
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" && op.Err.Error() == badCertificate.Error() {
		c.note(ip)
	} else if len(s.PeerCertificates) > 0 {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.open, ip)
	}
}

func (c *callers) note(ip string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.open, func(_ string, r refusals) bool { return time.Since(r.last) > refusalsPause })
	r, known := c.open[ip]
	if !known {
		r.first = time.Now()
	}
	if c.open == nil {
		c.open = map[string]refusals{}
	}
	if r.last, r.count = time.Now(), r.count+1; known || len(c.open) < maxCallers {
		c.open[ip] = r
	}
}

// RefusingCallers lists the addresses of the hosts that take this one for their server, and refuse its certificate.
func (k *Keeper) RefusingCallers() (ips []string) {
	k.callers.mu.Lock()
	defer k.callers.mu.Unlock()
	for ip, r := range k.callers.open {
		if r.count >= minRefusals && r.last.Sub(r.first) >= refusalsLast && time.Since(r.last) <= refusalsPause {
			ips = append(ips, ip)
		}
	}
	slices.Sort(ips)
	return ips
}
