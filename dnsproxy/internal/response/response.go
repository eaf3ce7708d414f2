// Package response packs the DNS responses that berth makes itself, fits them into a client's packet, and stores them
// until their version changes. It does not know where their records come from.
package response

import (
	"time"

	"berth"
	"berth/dnsproxy/wire"
	"berth/internal/host/hostclock"
	"berth/internal/lookups"

	"github.com/miekg/dns"
)

// Record is one packed resource record.
type Record struct {
	Owner  []byte   // full wire name; nil: the question's name
	Body   []byte   // type, class, TTL, length, data
	Target int      // offset in Body of the name that Extra belongs to; 0: none
	Extra  [][]byte // bodies of address records of that name, for ADDITIONAL
	Weight uint16   // of an address record: how often it comes first
}

// Response is a reply to one name and type, packed as far as possible before the query is known. It never changes once it
// is kept.
type Response struct {
	Basis
	Rcode         uint16
	Authoritative bool
	RetryTCP      bool   // the client must ask over TCP
	EDE           uint16 // extended error, or wire.NoEDE

	Records  []Record  // ANSWER
	Pooled   []*Record // ANSWER instead of Records, shared with a pool
	Lead     int       // records that keep their place
	Sorted   bool      // the others keep theirs too
	Heaviest uint16    // the highest weight in ANSWER; 0: all are equal
	Limit    int       // most records of ANSWER after the lead; 0: all
	UDPLimit int       // the same, only in UDP responses of 512 bytes
	Partial  bool      // a cut set is useful without TC (A, AAAA, ANY)
	Dated    bool      // the first of Records is an SOA without its serial

	Lookup lookups.Mark // how to count a query that gets this response

	Authority []Record // AUTHORITY
	Meta      []Record // ADDITIONAL; dropped first
	Glue      []Record // ADDITIONAL
	SOA       []byte   // AUTHORITY of negative answers: a whole record, without its serial
}

// When a cut UDP response has the TC bit, other than by wantsTC's own rule.
const (
	TruncateAlways = "always"
	TruncateNever  = "never"
)

// Settings are what responses need of the configuration. A response is stale under any other pointer.
type Settings struct {
	Truncate  string         // dns_config.truncate
	LastKnown bool           // an empty response gets the records of the one that it replaces
	Bridges   *berth.Bridges // of this host
	Loaded    *Settings      // the same in all copies that differ only in Bridges
}

// Basis is what a response was made from, which tells when it is stale.
type Basis struct {
	Settings *Settings
	Version  *Version // of the catalog's rows; nil: the response depends on Settings only
	Seen     uint64   // Version when the response was made
	Own      bool     // Version is of one service or node
	Empty    bool     // no instance of the service is healthy
	Brief    bool     // it also depends on a failover datacenter, so it expires after BriefAge
	Once     bool     // it holds for one query only, and is not stored
	born     int64    // hostclock.Steady
	key      string   // name and type, if the response is stored
	size     int64    // in bytes, if the response is stored

	networks string // of the clients that get the response, see berth.Asker
}

// MaxAge is when a response is built again in any case, so that a lost notification does not last.
const MaxAge = 10 * time.Second

// BriefAge and failoverdc.BusyPause together bound how late a change in a failover datacenter shows.
const BriefAge = 250 * time.Millisecond

// Count is the number of records for ANSWER.
func (a *Response) Count() int { return len(a.Records) + len(a.Pooled) }

// Record returns the record of ANSWER with index i.
func (a *Response) Record(i int) *Record {
	if a.Pooled != nil {
		return a.Pooled[i]
	}
	return &a.Records[i]
}

// Fresh reports whether the response still agrees with the catalog and the settings.
func (a *Response) Fresh(set *Settings, now time.Time) bool {
	limit := MaxAge
	if a.Brief {
		limit = BriefAge
	}
	return a.Settings == set && (a.Version == nil || a.Version.Load() == a.Seen) && hostclock.Steady(now)-a.born < int64(limit)
}

// Write makes the reply to q in out, which must be empty with room for q.Limit bytes. Records that do not fit are dropped
// in this order: metadata, glue and addresses in ADDITIONAL, records of ANSWER. truncated tells that records of ANSWER are
// missing for lack of room.
func (a *Response) Write(q *wire.Query, out []byte, now uint32) (reply []byte, truncated bool) {
	flags := uint16(wire.FlagRA)
	if a.Authoritative {
		flags |= wire.FlagAA
		q.Echo = true
	}
	if a.RetryTCP {
		flags |= wire.FlagTC
	}
	out = q.Header(out, a.Rcode, flags)
	room := q.Limit - q.OptSize(a.EDE)
	an, ns, ar := 0, 0, 0
	if a.Count() > 0 {
		first := len(out)
		out, an, truncated = a.answers(q, out, room)
		if a.Dated && an > 0 {
			setSerial(out[:first+2+len(a.Records[0].Body)], now)
		}
		out, ar = a.additional(q, out, first, an, room)
	}
	if a.SOA != nil && len(out)+len(a.SOA) <= room {
		out = append(out, a.SOA...)
		setSerial(out, now)
		ns = 1
	}
	if !truncated {
		out, ns, ar = a.rest(out, ns, ar, room)
	}
	if truncated && a.wantsTC(q, an) {
		out[2] |= wire.FlagTC >> 8
	}
	return q.Finish(out, an, ns, ar, a.Rcode, a.EDE), truncated
}

// answers appends as many records of ANSWER as fit, in random order behind the lead.
func (a *Response) answers(q *wire.Query, out []byte, room int) (_ []byte, n int, cut bool) {
	want := a.Count()
	if a.Limit > 0 {
		want = min(want, a.Lead+a.Limit)
	}
	if a.UDPLimit > 0 && !q.TCP && q.Limit == dns.MinMsgSize && want-a.Lead > a.UDPLimit {
		// TC would send the client to TCP for all records, so Consul sets it only on request.
		want, cut = a.Lead+a.UDPLimit, a.Settings.Truncate == TruncateAlways
	}
	perm := order(q, a.Count())
	for i := range want {
		if i >= a.Lead && !a.Sorted {
			a.draw(perm, i)
		}
		r := a.Record(int(perm[i]))
		if len(out)+max(2, len(r.Owner))+len(r.Body) > room {
			return out, i, true
		}
		out = r.append(out)
	}
	return out, want, cut
}

func (r *Record) append(out []byte) []byte {
	if r.Owner == nil {
		out = append(out, 0xc0, wire.HeaderLen)
	} else {
		out = append(out, r.Owner...)
	}
	return append(out, r.Body...)
}

// additional appends the addresses of the n records of ANSWER, which begin at first: one set per record in the same
// order, even if sets repeat, because HAProxy takes one for each SRV record.
func (a *Response) additional(q *wire.Query, out []byte, first, n, room int) ([]byte, int) {
	ar := 0
	for _, p := range q.Perm[:n] {
		r := a.Record(int(p))
		at := first + max(2, len(r.Owner)) + r.Target
		first = at - r.Target + len(r.Body)
		for _, body := range r.Extra {
			if at < 0x4000 {
				if len(out)+2+len(body) > room {
					return out, ar
				}
				out = wire.Put16(out, 0xc000|uint16(at))
			} else {
				name := r.Body[r.Target:]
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
func (a *Response) rest(out []byte, ns, ar, room int) ([]byte, int, int) {
	fits := func(r *Record) bool { return len(out)+max(2, len(r.Owner))+len(r.Body) <= room }
	for i := range a.Authority {
		if ar > 0 || !fits(&a.Authority[i]) {
			break
		}
		out = a.Authority[i].append(out)
		ns++
	}
	for _, set := range [2][]Record{a.Glue, a.Meta} {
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
func (a *Response) wantsTC(q *wire.Query, n int) bool {
	if q.TCP {
		return false
	}
	if n == 0 {
		return true
	}
	if a.Settings != nil {
		switch a.Settings.Truncate {
		case TruncateAlways:
			return true
		case TruncateNever:
			return false
		}
	}
	addresses := q.Type == dns.TypeA || q.Type == dns.TypeAAAA || q.Type == dns.TypeANY
	return !(a.Partial && addresses && q.EDNS && q.UDPSize < wire.MaxUDP)
}
