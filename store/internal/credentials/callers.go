package credentials

import (
	"crypto/tls"
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	// An agent calls the servers of its roster every two seconds. A handshake that a restart cuts off does not repeat.
	refusalsLast  = 5 * time.Second
	refusalsPause = 10 * time.Second
	minRefusals   = 3
	maxCallers    = 64
)

// callers notices hosts that keep calling with a host certificate, and never show it. In TLS 1.3 the caller verifies
// first, so that is all that a server sees of a cluster with another authority. The zero value is ready.
type callers struct {
	mu   sync.Mutex
	open map[string]refusals // by IP address
}

type refusals struct {
	first, last time.Time
	count       int
}

// watch returns cfg for one handshake, which counts as refused until the caller shows a certificate.
func (c *callers) watch(cfg *tls.Config, from net.Addr) *tls.Config {
	ip, _, _ := net.SplitHostPort(from.String())
	c.note(ip)
	watched := cfg.Clone()
	watched.VerifyConnection = func(s tls.ConnectionState) error {
		c.mu.Lock()
		delete(c.open, ip)
		c.mu.Unlock()
		return cfg.VerifyConnection(s)
	}
	return watched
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
