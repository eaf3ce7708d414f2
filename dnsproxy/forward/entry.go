package forward

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"berth/dnsproxy/internal/records"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// entry is a forwarded answer. Only the atomics change after it was made.
type entry struct {
	section
	key      string // name and type
	do, cd   bool
	rcode    uint16
	ede      uint16 // extended error, NoEDE for answers
	cutOff   bool   // the upstream cut the answer, and TCP failed
	referral bool   // the upstream neither knows the name nor looks for it
	ad       bool   // validated by an upstream on this host
	proof    bool   // AUTHORITY is part of the answer: a response without it is truncated

	replaces []*upstream // dead upstreams that would have been asked first; it expires when one returns

	stored     int64  // clock of the cache, nanoseconds
	life       uint32 // seconds until it expires; 0: only for clients that wait now
	hits       atomic.Uint32
	used       atomic.Int64 // clock of the last use
	refreshing atomic.Bool
	failed     atomic.Int64 // clock of the last refresh that failed
}

// section is the records of an answer in wire format, as they follow the question.
type section struct {
	body       []byte
	an, ns, ar int                          // records in ANSWER, AUTHORITY and ADDITIONAL
	ends       []int                        // offset in body behind each record
	ttls       []int                        // offsets in body of all TTLs
	turns      struct{ start, size, n int } // address records that change places at each use
}

var errMalformed = errors.New("malformed answer")

// soaMinSize is the size of an SOA record's data with the root for both names.
const soaMinSize = 22

var packers = sync.Pool{New: func() any { return new(records.Packer) }}

// newEntry makes an entry for q from the relevant records of a response with NOERROR or NXDOMAIN. It returns nil if
// the remains of a truncated response could pass for NODATA, or for unsigned data.
func newEntry(q *wire.Query, r *records.Response, cfg *CacheConfig) *entry {
	key := string(q.Key())
	name := key[:len(q.Name())]
	referral := isReferral(r)
	positive := keepRelevant(r, q, name)
	if r.Truncated() && (!positive || q.DO) {
		return nil
	}
	e := &entry{
		key: key, ede: wire.NoEDE, do: q.DO, cd: q.CD(),
		rcode: uint16(r.Rcode), ad: r.Flags&wire.FlagAD != 0, cutOff: r.Truncated(), referral: referral,
	}
	e.life = e.pack(name, r, cfg)
	e.proof = e.ns > 0 && (!positive || slices.ContainsFunc(r.Authority, isDenial))
	if !positive {
		e.life = min(e.life, negativeTTL(r), wire.TTL(cfg.MaxNeg))
	}
	// An upstream that minds the letter case may know the name as other clients spell it.
	if e.cutOff || len(e.body) > 16<<10 || !positive && string(q.Spelling()) != name {
		e.life = 0
	}
	e.findTurns()
	return e
}

// isReferral reports whether r is of the kind after which libc asks the next server.
func isReferral(r *records.Response) bool {
	return r.Rcode == dns.RcodeSuccess && r.Flags&(wire.FlagAA|wire.FlagRA) == 0 && len(r.Answer)+len(r.Additional) == 0
}

// isDenial reports whether rr proves that a name does not exist. A positive answer from a wildcard
// needs that too (RFC 4035, 3.1.3.3).
func isDenial(rr records.Record) bool { return rr.Type == dns.TypeNSEC || rr.Type == dns.TypeNSEC3 }

// pack takes the records of r with limited TTLs, and returns when the first one outside AUTHORITY expires (RFC 2181).
func (s *section) pack(name string, r *records.Response, cfg *CacheConfig) (life uint32) {
	p := packers.Get().(*records.Packer)
	defer packers.Put(p)
	p.Reset(name)
	s.an, s.ns, s.ar = len(r.Answer), len(r.Authority), len(r.Additional)
	n := s.an + s.ns + s.ar
	offsets := make([]int, 2*n)
	s.ends, s.ttls = offsets[:0:n], offsets[n:n]
	top, low := wire.TTL(cfg.MaxTTL), wire.TTL(cfg.MinTTL)
	add := func(list []records.Record) (lowest uint32) {
		lowest = top
		for _, rr := range list {
			if rr.TTL >= 1<<31 {
				rr.TTL = 0
			}
			rr.TTL = min(max(rr.TTL, low), top)
			lowest = min(lowest, rr.TTL)
			s.ttls = append(s.ttls, p.Add(&rr))
			s.ends = append(s.ends, len(p.Body()))
		}
		return lowest
	}
	life = add(r.Answer)
	add(r.Authority)
	life = min(life, add(r.Additional))
	s.body = slices.Clone(p.Body())
	return life
}

// size is that of the first n records.
func (s *section) size(n int) int {
	if n == 0 {
		return 0
	}
	return s.ends[n-1]
}

// dropAdditional leaves ANSWER and AUTHORITY.
func (s *section) dropAdditional() {
	n := s.an + s.ns
	s.body, s.ends, s.ttls, s.ar = s.body[:s.size(n)], s.ends[:n], s.ttls[:n], 0
}

// negativeTTL is how long r may be cached if it is negative: without an SOA record, not at all (RFC 2308).
func negativeTTL(r *records.Response) uint32 {
	for _, rr := range r.Authority {
		if rr.Type == dns.TypeSOA && rr.TTL < 1<<31 && len(rr.Data) >= soaMinSize {
			return min(rr.TTL, binary.BigEndian.Uint32([]byte(rr.Data[len(rr.Data)-4:])))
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
		at := e.size(i)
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
	n := len(e.ends)
	for n > 0 && base+e.size(n) > room {
		n--
	}
	if n < e.an+e.ns { // AUTHORITY goes as a whole
		n, cut = min(n, e.an), e.proof || n < e.an
	}
	out = e.copyBody(out, e.size(n))
	for _, at := range e.ttls[:n] {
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
	an := min(n, e.an)
	ns := min(n-an, e.ns)
	return q.Finish(out, an, ns, n-an-ns, e.rcode, ede), cut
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
	r := records.Parse(msg, q.End())
	if r == nil {
		return nil
	}
	var out []Record
	for _, rr := range r.Answer {
		out = append(out, Record{[]byte(rr.Owner), rr.AppendBody(nil)})
	}
	return out
}
