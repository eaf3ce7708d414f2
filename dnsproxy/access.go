package dnsproxy

import (
	"context"
	"hash/maphash"
	"net/netip"
	"sync/atomic"
	"time"

	"berth/dnsproxy/socket"
	"berth/dnsproxy/wire"
	"berth/internal/host/sockets"
	"berth/internal/netaddr"

	"github.com/miekg/dns"
)

const (
	rrlSlots = 1 << 14
	// rrlLocal multiplies the rate for clients in private networks: containers may look a name up for every connection.
	rrlLocal = 10
)

// limiter limits the rate of answers over UDP to other hosts: an attacker who spoofs a source must not be able to flood
// that host. It counts per client network (/24 or /56) and answer, in a table of fixed size.
type limiter struct {
	rate  int
	seed  maphash.Seed
	slots [rrlSlots]atomic.Uint64 // second in the upper half, count in the lower
}

func newLimiter(rate int) *limiter { return &limiter{rate: rate, seed: maphash.MakeSeed()} }

// excess counts an answer to the client's network, and returns how many such answers in this second are over the rate.
func (l *limiter) excess(q *wire.Query, answer uint64, now time.Time) int {
	if l.rate < 0 {
		return 0
	}
	rate, ip := l.rate, q.Src.Addr()
	if onSite(q) {
		rate *= rrlLocal
	}
	raw := ip.As16()
	net := raw[:7] // /56
	if ip.Is4() {
		net = raw[12:15] // /24
	}
	slot := &l.slots[(maphash.Bytes(l.seed, net)^answer*0x9e3779b97f4a7c15)%rrlSlots]
	second := uint64(now.Unix()) << 32
	for {
		old := slot.Load()
		next := old + 1
		if old&^(1<<32-1) != second {
			next = second + 1
		}
		if slot.CompareAndSwap(old, next) {
			return max(0, int(next&(1<<32-1))-rate)
		}
	}
}

// isLocal tells whether ip is in a private or link-local network.
func isLocal(ip netip.Addr) bool { return netaddr.IsPrivate(ip) || ip.IsLinkLocalUnicast() }

// onSite reports whether the client is in a private network or a container of this host.
func onSite(q *wire.Query) bool { return q.Networks != "" || isLocal(q.Src.Addr()) }

// limited returns the reply, or over the rate an empty truncated one, after which an honest client asks over TCP. Every
// second reply over the rate is dropped, but not for private networks.
func (s *Server) limited(q *wire.Query, reply, out []byte, now time.Time, c *counters) []byte {
	if q.Loopback || q.TCP || len(reply) < wire.HeaderLen {
		return reply
	}
	answer := q.Hash
	if rcode := reply[3] & 0xf; rcode != dns.RcodeSuccess {
		answer = uint64(rcode)
	}
	over := s.limiter.excess(q, answer, now)
	if over == 0 {
		return reply
	}
	c.limited.Add(1)
	if over%2 == 0 && !onSite(q) {
		return nil
	}
	q.Echo = false
	return q.Finish(q.Header(out, 0, wire.FlagTC|wire.FlagRA), 0, 0, 0, 0, wire.NoEDE)
}

// refuse makes the reply to a client that may not ask, in no more bytes than the question had.
func (s *Server) refuse(q *wire.Query, out []byte, c *counters) []byte {
	c.refused.Add(1)
	if s.access.Load().Drop {
		return nil
	}
	ede := dns.ExtendedErrorCodeProhibited
	if q.OptSize(ede)-wire.OptLen > q.Len()-q.End()-wire.OptLen {
		ede = wire.NoEDE
	}
	reply := q.Finish(q.Header(out, dns.RcodeRefused, 0), 0, 0, 0, dns.RcodeRefused, ede)
	if len(reply) > q.Len() {
		return nil
	}
	return reply
}

// validSource tells whether a reply may be sent to src.
func validSource(src netip.AddrPort) bool {
	ip := src.Addr()
	return src.Port() != 0 && ip.IsValid() && !ip.IsUnspecified() && !ip.IsMulticast() && ip != broadcast
}

var broadcast = netip.AddrFrom4([4]byte{255, 255, 255, 255})

// setAccess puts the access list in force. Its default depends on the interfaces.
func (s *Server) setAccess(c *Config) {
	access := c.Access
	if access.Allow == nil {
		access.Allow = c.defaultAllow()
	}
	s.access.Store(&access)
}

// followBridges keeps the default of allow_from current until ctx ends. At boot the agent starts
// before Docker has made its bridges, and a bridge's range need not be a private one.
func (s *Server) followBridges(ctx context.Context) error {
	return sockets.Follow(ctx, func() {
		s.reload.Lock()
		defer s.reload.Unlock()
		s.setAccess(s.config.Load())
	})
}

// admits reports whether a client may ask. By default this host's containers may, also those on a
// bridge with a name of the user's choice.
func (s *Server) admits(ip netip.Addr) bool {
	plain := ip.WithZone("")
	for _, net := range s.access.Load().Allow {
		if net.Contains(plain) {
			return true
		}
	}
	return s.networks != nil && s.config.Load().Access.Allow == nil && s.networks(ip) != ""
}

// maxReply is the size of the largest reply to a client. Replies to networks beyond this site are small, so that spoofed
// questions cannot cause floods.
func maxReply(q *wire.Query) int {
	if q.TCP {
		return dns.MaxMsgSize
	}
	if !q.EDNS {
		return dns.MinMsgSize
	}
	size := max(int(q.UDPSize), dns.MinMsgSize)
	switch ip := q.Src.Addr(); {
	case ip.IsLoopback():
		return min(size, socket.MaxReply)
	case onSite(q):
		return min(size, 4096)
	case q.Type == dns.TypeANY:
		return dns.MinMsgSize
	}
	return min(size, wire.MaxUDP)
}
