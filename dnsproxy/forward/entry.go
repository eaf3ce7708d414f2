package forward

import (
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// entry is a forwarded answer. Only the atomics change after it was made.
type entry struct {
	section
	key    string // name and type
	do, cd bool
	rcode  uint16
	ede    uint16 // extended error, NoEDE for answers
	cutOff bool   // the upstream cut the answer, and TCP failed
	ad     bool   // validated by an upstream on this host
	proof  bool   // AUTHORITY is part of the answer: a response without it is truncated

	stored     int64  // clock of the cache, nanoseconds
	life       uint32 // seconds until it expires; 0: only for clients that wait now
	hits       atomic.Uint32
	used       atomic.Int64 // clock of the last use
	refreshing atomic.Bool
	failed     atomic.Int64 // clock of the last refresh that failed
}

// section is the records of an answer in wire format, as they follow the question.
type section struct {
	body   []byte
	an, ns int                          // records in ANSWER and AUTHORITY
	ends   []int                        // offset in body behind each record of ANSWER
	ttls   []int                        // offsets in body of all TTLs
	turns  struct{ start, size, n int } // address records that change places at each use
}

var errMalformed = errors.New("malformed answer")

// newEntry makes an entry for q from the answer of an upstream. It has the records of the question's CNAME chain,
// AUTHORITY if the answer is negative or the client wants DNSSEC, and no ADDITIONAL. The library packs the records again,
// which makes them small and removes compression pointers that the upstream chose.
func newEntry(q *wire.Query, m *dns.Msg, cfg *CacheConfig) (*entry, error) {
	complete := chain(m, q)
	m.Extra, m.Compress = nil, true
	m.Question[0].Name = strings.ToLower(m.Question[0].Name)
	for _, rr := range m.Answer { // so that owners become pointers to the question
		if h := rr.Header(); strings.EqualFold(h.Name, m.Question[0].Name) {
			h.Name = m.Question[0].Name
		}
	}
	msg, err := m.Pack()
	if err != nil || !parses(msg) { // the library reads some records that it cannot write
		return nil, errMalformed
	}
	e := emptyEntry(q, uint16(m.Rcode), m.AuthenticatedData)
	positive := len(m.Answer) > 0 && complete && m.Rcode == dns.RcodeSuccess
	if err := e.cut(msg, q.End(), q.DO || !positive); err != nil {
		return nil, err
	}
	e.proof = e.ns > 0 && (!positive || slices.ContainsFunc(m.Ns, isDenial))
	if e.life = e.lifetime(positive, negativeTTL(m), cfg); m.Truncated {
		e.life = 0
	}
	e.findTurns()
	return e, nil
}

func emptyEntry(q *wire.Query, rcode uint16, ad bool) *entry {
	return &entry{key: string(q.Key()), ede: wire.NoEDE, do: q.DO, cd: q.CD(), rcode: rcode, ad: ad}
}

// isDenial reports whether rr proves that a name does not exist. A positive answer from a wildcard
// needs that too (RFC 4035, 3.1.3.3).
func isDenial(rr dns.RR) bool {
	return rr.Header().Rrtype == dns.TypeNSEC || rr.Header().Rrtype == dns.TypeNSEC3
}

// chain drops records of ANSWER that do not belong to the question or its CNAME chain and
// says whether the chain ends in data.
func chain(m *dns.Msg, q *wire.Query) (complete bool) {
	name, seen := dns.CanonicalName(m.Question[0].Name), map[string]bool{}
	in := map[string]bool{name: true}
	for !seen[name] && len(seen) < 16 {
		seen[name] = true
		for _, rr := range m.Answer {
			if c, ok := rr.(*dns.CNAME); ok && q.Type != dns.TypeCNAME && q.Type != dns.TypeANY && dns.CanonicalName(c.Hdr.Name) == name {
				name = dns.CanonicalName(c.Target)
				in[name] = true
				break
			}
		}
	}
	var keep []dns.RR
	for _, rr := range m.Answer {
		h := rr.Header()
		owner := dns.CanonicalName(h.Name)
		if in[owner] || h.Rrtype == dns.TypeDNAME || h.Rrtype == dns.TypeRRSIG && owner != "." {
			keep = append(keep, rr)
			if owner == name && (h.Rrtype == q.Type || q.Type == dns.TypeANY) {
				complete = true
			}
		}
	}
	m.Answer = keep
	return complete
}

// cut takes ANSWER from msg, where records begin at off, and AUTHORITY if wanted.
func (e *entry) cut(msg []byte, off int, authority bool) error {
	base := off
	e.an, e.ns = int(wire.Get16(msg, 6)), int(wire.Get16(msg, 8))
	if !authority {
		e.ns = 0
	}
	for i := range e.an + e.ns {
		h, ok := wire.ReadRR(msg, off)
		if !ok {
			return errMalformed
		}
		e.ttls = append(e.ttls, h.TTLOffset-base)
		off = h.End
		if i < e.an {
			e.ends = append(e.ends, off-base)
		}
	}
	e.body = append([]byte(nil), msg[base:off]...)
	return nil
}

// lifetime limits all TTLs and returns when the answer expires (RFC 2308, RFC 2181).
func (e *entry) lifetime(positive bool, negativeTTL uint32, cfg *CacheConfig) uint32 {
	top, low := wire.TTL(cfg.MaxTTL), wire.TTL(cfg.MinTTL)
	life := top
	for i, at := range e.ttls {
		ttl := wire.Get32(e.body, at)
		if ttl >= 1<<31 {
			ttl = 0
		}
		ttl = min(max(ttl, low), top)
		binary.BigEndian.PutUint32(e.body[at:], ttl)
		if i < e.an {
			life = min(life, ttl)
		}
	}
	if len(e.body) > 16<<10 || e.rcode != dns.RcodeSuccess && e.rcode != dns.RcodeNameError {
		return 0
	}
	if positive {
		return life
	}
	return min(life, negativeTTL, wire.TTL(cfg.MaxNeg))
}

// negativeTTL is how long m may be cached if it is negative: without an SOA record, not at all.
func negativeTTL(m *dns.Msg) uint32 {
	for _, rr := range m.Ns {
		if soa, ok := rr.(*dns.SOA); ok && soa.Hdr.Ttl < 1<<31 {
			return min(soa.Hdr.Ttl, soa.Minttl)
		}
	}
	return 0
}

// findTurns finds the address records at the end of ANSWER that can change places: they have the same owner, type and
// size, and no record follows that could point to them.
func (e *entry) findTurns() {
	if e.an < 2 || e.ns > 0 {
		return
	}
	n, size, start := 0, 0, 0
	for i := e.an - 1; i >= 0; i-- {
		at := 0
		if i > 0 {
			at = e.ends[i-1]
		}
		l := e.ends[i] - at
		ok := l == 16 || l == 28
		ok = ok && e.body[at] >= 0xc0 && (wire.Get16(e.body, at+2) == dns.TypeA || wire.Get16(e.body, at+2) == dns.TypeAAAA)
		if !ok || n > 0 && (l != size || string(e.body[at:at+4]) != string(e.body[start:start+4])) {
			break
		}
		n, size, start = n+1, l, at
	}
	if n > 1 {
		e.turns.start, e.turns.size, e.turns.n = start, size, n
	}
}

// write makes the reply to q. age is how old the entry is in seconds; a stale entry gets the TTL of RFC 8767. cut tells
// that records are missing for lack of room.
func (e *entry) write(q *wire.Query, out []byte, age uint32, stale bool) (reply []byte, cut bool) {
	ede := e.ede
	if stale {
		ede = dns.ExtendedErrorCodeStaleAnswer
	}
	flags := uint16(wire.FlagRA)
	if e.ad && q.AD() {
		flags |= wire.FlagAD
	}
	out = q.Header(out, e.rcode, flags)
	base, room := len(out), q.Limit-q.OptSize(ede)
	an, ns := e.an, e.ns
	if base+len(e.body) > room {
		ns, cut = 0, e.proof
		for an > 0 && base+e.ends[an-1] > room {
			an, cut = an-1, true
		}
	}
	size := len(e.body)
	if ns != e.ns || an != e.an {
		size = 0
		if an > 0 {
			size = e.ends[an-1]
		}
	}
	out = e.copyBody(out, size)
	for _, at := range e.ttls[:an+ns] {
		ttl := wire.Get32(out, base+at)
		switch {
		case stale:
			ttl = 30
		case ttl > age:
			ttl -= age
		default:
			ttl = 0
		}
		binary.BigEndian.PutUint32(out[base+at:], ttl)
	}
	if cut && !q.TCP {
		out[2] |= wire.FlagTC >> 8
	}
	return q.Finish(out, an, ns, 0, e.rcode, ede), cut
}

// copyBody appends the first size bytes of the body. In a whole answer, another address record comes first each time.
func (e *entry) copyBody(out []byte, size int) []byte {
	if e.turns.n == 0 || size != len(e.body) {
		return append(out, e.body[:size]...)
	}
	start, end := e.turns.start, e.turns.start+e.turns.size*e.turns.n
	at := start + e.turns.size*int(e.hits.Load()%uint32(e.turns.n))
	out = append(out, e.body[:start]...)
	out = append(out, e.body[at:end]...)
	out = append(out, e.body[start:at]...)
	return append(out, e.body[end:]...)
}

// bytes is about how much memory the entry takes.
func (e *entry) bytes() int {
	return 256 + len(e.key) + len(e.body) + 8*(len(e.ends)+len(e.ttls))
}

// records is ANSWER of the entry, with names that are not compressed.
func (e *entry) records(q *wire.Query, age uint32) []Record {
	q.Limit = dns.MaxMsgSize
	msg, _ := e.write(q, make([]byte, 0, 512), age, false)
	var m dns.Msg
	if m.Unpack(msg) != nil {
		return nil
	}
	var out []Record
	buf := make([]byte, dns.MaxMsgSize)
	for _, rr := range m.Answer {
		n, err := dns.PackRR(rr, buf, 0, nil, false)
		if err != nil {
			continue
		}
		at, ok := wire.SkipName(buf[:n], 0)
		if !ok {
			continue
		}
		packed := append([]byte(nil), buf[:n]...)
		out = append(out, Record{packed[:at:at], packed[at:]})
	}
	return out
}
