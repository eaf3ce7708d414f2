package dnsproxy

import (
	"berth"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/host/hostclock"
	"berth/internal/lookups"

	"github.com/miekg/dns"
)

// record is one resource record of an answer, packed.
type record struct {
	owner  []byte   // full wire name; nil: the question's name
	body   []byte   // type, class, TTL, length, data
	target int      // offset in body of the name that extra belongs to; 0: none
	extra  [][]byte // bodies of address records of that name, for ADDITIONAL
	weight uint16   // of an address record: how often it comes first
}

// answer is a reply to one name and type, packed as far as possible before the query is known. It never changes once it
// is kept.
type answer struct {
	source
	rcode uint16
	aa    bool
	tc    bool   // the client must ask over TCP
	ede   uint16 // extended error, or wire.NoEDE

	recs     []record  // ANSWER
	pooled   []*record // ANSWER instead of recs, shared with a pool
	lead     int       // records that keep their place
	sorted   bool      // the others keep theirs too
	heaviest uint16    // the highest weight in ANSWER; 0: all are equal
	limit    int       // most records of ANSWER after the lead; 0: all
	udpLimit int       // the same, only in UDP responses of 512 bytes
	partial  bool      // a cut set is useful without TC (A, AAAA, ANY)
	dated    bool      // the first of recs is an SOA without its serial

	lookup lookups.Mark // how to count a query that gets this response

	auth []record // AUTHORITY
	meta []record // ADDITIONAL; dropped first
	glue []record // ADDITIONAL
	soa  []byte   // AUTHORITY of negative answers: a whole record, without its serial
}

// When a cut UDP response has the TC bit, other than by wantsTC's own rule.
const (
	truncateAlways = "always"
	truncateNever  = "never"
)

// responseSettings are what responses need of the configuration. A response is stale under any other pointer.
type responseSettings struct {
	Truncate  string            // dns_config.truncate
	LastKnown bool              // an empty response gets the records of the one that it replaces
	Bridges   *berth.Bridges    // of this host
	Loaded    *responseSettings // the same in all copies that differ only in Bridges
}

// source is what a response was made from, which tells when it is stale.
type source struct {
	set     *responseSettings
	version *version // of the catalog's rows; nil: the answer depends on settings only
	seen    uint64   // version when the answer was made
	own     bool     // version is of one service or node
	empty   bool     // no instance of the service is healthy
	brief   bool     // it also depends on a failover datacenter, so it expires after briefAge
	once    bool     // it holds for one query only, and is not stored
	born    int64    // hostclock.Steady
	key     string   // name and type, if the answer is kept
	size    int64    // in bytes, if the answer is kept

	networks string // of the clients that get the answer, see berth.Asker
}

// maxAge is when an answer is built again in any case, so that a lost notification does not last.
const maxAge = 10 * time.Second

// briefAge and failoverdc.BusyPause together bound how late a change in a failover datacenter shows.
const briefAge = 250 * time.Millisecond

// count is the number of records for ANSWER.
func (a *answer) count() int { return len(a.recs) + len(a.pooled) }

// record is the i-th of count.
func (a *answer) record(i int) *record {
	if a.pooled != nil {
		return a.pooled[i]
	}
	return &a.recs[i]
}

// fresh tells whether the answer still agrees with catalog and settings.
func (a *answer) fresh(set *responseSettings, now time.Time) bool {
	limit := maxAge
	if a.brief {
		limit = briefAge
	}
	return a.set == set && (a.version == nil || a.version.Load() == a.seen) && hostclock.Steady(now)-a.born < int64(limit)
}

// write makes the reply to q in out, which must be empty with room for q.Limit bytes. Records that do not fit are dropped
// in this order: metadata, glue and addresses in ADDITIONAL, records of ANSWER. truncated tells that records of ANSWER are
// missing for lack of room.
func (a *answer) write(q *wire.Query, out []byte, now uint32) (reply []byte, truncated bool) {
	flags := uint16(wire.FlagRA)
	if a.aa {
		flags |= wire.FlagAA
		q.Echo = true
	}
	if a.tc {
		flags |= wire.FlagTC
	}
	out = q.Header(out, a.rcode, flags)
	room := q.Limit - q.OptSize(a.ede)
	an, ns, ar := 0, 0, 0
	if a.count() > 0 {
		first := len(out)
		out, an, truncated = a.answers(q, out, room)
		if a.dated && an > 0 {
			setSerial(out[:first+2+len(a.recs[0].body)], now)
		}
		out, ar = a.additional(q, out, first, an, room)
	}
	if a.soa != nil && len(out)+len(a.soa) <= room {
		out = append(out, a.soa...)
		setSerial(out, now)
		ns = 1
	}
	if !truncated {
		out, ns, ar = a.rest(out, ns, ar, room)
	}
	if truncated && a.wantsTC(q, an) {
		out[2] |= wire.FlagTC >> 8
	}
	return q.Finish(out, an, ns, ar, a.rcode, a.ede), truncated
}

// answers appends as many records of ANSWER as fit, in random order behind the lead.
func (a *answer) answers(q *wire.Query, out []byte, room int) (_ []byte, n int, cut bool) {
	want := a.count()
	if a.limit > 0 {
		want = min(want, a.lead+a.limit)
	}
	if a.udpLimit > 0 && !q.TCP && q.Limit == dns.MinMsgSize && want-a.lead > a.udpLimit {
		// TC would send the client to TCP for all records, so Consul sets it only on request.
		want, cut = a.lead+a.udpLimit, a.set.Truncate == truncateAlways
	}
	perm := order(q, a.count())
	for i := range want {
		if i >= a.lead && !a.sorted {
			a.draw(perm, i)
		}
		r := a.record(int(perm[i]))
		if len(out)+max(2, len(r.owner))+len(r.body) > room {
			return out, i, true
		}
		out = r.append(out)
	}
	return out, want, cut
}

func (r *record) append(out []byte) []byte {
	if r.owner == nil {
		out = append(out, 0xc0, wire.HeaderLen)
	} else {
		out = append(out, r.owner...)
	}
	return append(out, r.body...)
}

// additional appends the addresses of the n records of ANSWER, which begin at first: one set per record in the same
// order, even if sets repeat, because HAProxy takes one for each SRV record.
func (a *answer) additional(q *wire.Query, out []byte, first, n, room int) ([]byte, int) {
	ar := 0
	for _, p := range q.Perm[:n] {
		r := a.record(int(p))
		at := first + max(2, len(r.owner)) + r.target
		first = at - r.target + len(r.body)
		for _, body := range r.extra {
			if at < 0x4000 {
				if len(out)+2+len(body) > room {
					return out, ar
				}
				out = wire.Put16(out, 0xc000|uint16(at))
			} else {
				name := r.body[r.target:]
				if len(out)+len(name)+len(body) > room {
					return out, ar
				}
				out = append(out, name...)
			}
			out = append(out, body...)
			ar++
		}
	}
	return out, ar
}

// rest appends AUTHORITY, glue and metadata as far as they fit. AUTHORITY must come before ADDITIONAL, so it is left out
// after additional has written records; no answer needs both.
func (a *answer) rest(out []byte, ns, ar, room int) ([]byte, int, int) {
	fits := func(r *record) bool { return len(out)+max(2, len(r.owner))+len(r.body) <= room }
	for i := range a.auth {
		if ar > 0 || !fits(&a.auth[i]) {
			break
		}
		out = a.auth[i].append(out)
		ns++
	}
	for _, set := range [2][]record{a.glue, a.meta} {
		for i := range set {
			if !fits(&set[i]) {
				break
			}
			out = set[i].append(out)
			ar++
		}
	}
	return out, ns, ar
}

// wantsTC decides whether an answer cut to n records has the TC bit. HAProxy ignores truncated A answers, so a client with
// EDNS and a small buffer gets a random subset without TC. An answer without records always has TC: otherwise it would
// look like NODATA.
func (a *answer) wantsTC(q *wire.Query, n int) bool {
	if q.TCP {
		return false
	}
	if n == 0 {
		return true
	}
	if a.set != nil {
		switch a.set.Truncate {
		case truncateAlways:
			return true
		case truncateNever:
			return false
		}
	}
	addresses := q.Type == dns.TypeA || q.Type == dns.TypeAAAA || q.Type == dns.TypeANY
	return !(a.partial && addresses && q.EDNS && q.UDPSize < wire.MaxUDP)
}
