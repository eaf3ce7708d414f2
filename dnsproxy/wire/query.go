package wire

import (
	"hash/maphash"
	"net/netip"

	"berth/internal/lookups"

	"github.com/miekg/dns"
)

// Query is one question of a client. A reader uses the same Query for every packet, so that nothing is allocated; Clone
// makes a copy that stays valid when the next packet is read.
type Query struct {
	question
	options
	Src      netip.AddrPort
	TCP      bool
	Loopback bool     // the client is on this host
	OnHost   bool     // the same, also if it has asked at another of the host's addresses; see berth.Asker
	Networks string   // the Docker networks of the client, see berth.Asker
	Trailing bool     // there are bytes behind the last record
	Limit    int      // largest reply in bytes
	Perm     []uint16 // scratch for the order of records

	OwnProject bool // the name belongs to the client's Compose project, so the catalog must not answer it

	raw  []byte // the packet
	end  int    // offset behind the question; 0: there is none that a reply can repeat
	id   uint16
	bits uint16 // flags of the query
}

type question struct {
	Type, Class uint16
	Labels      int    // of the name, without the root
	Hash        uint64 // of name and type, see SetHash; 0 until then

	name [maxName + 2]byte // in lower case and wire format, then the type
	nlen int
}

// options are those of the OPT record (RFC 6891).
type options struct {
	EDNS    bool // there is an OPT record
	DO      bool
	Echo    bool // repeat the client's subnet in the reply, as answers from our own zones do
	Probe   bool // from one of berth's commands, see lookups.ProbeOption
	Version uint8
	UDPSize uint16

	keepalive bool     // has edns-tcp-keepalive
	subnet    [20]byte // client subnet as sent, with scope 0
	subnetLen int
}

// NewQuery is a question of this host.
func NewQuery(name []byte, qtype uint16) *Query { return (&Query{}).About(name, qtype) }

// About is a question of the same client for another name and type.
func (q *Query) About(name []byte, qtype uint16) *Query {
	sub := &Query{Src: q.Src, TCP: q.TCP, Loopback: q.Loopback, OnHost: q.OnHost, Networks: q.Networks, bits: q.bits}
	sub.DO, sub.EDNS = q.DO, q.EDNS
	sub.raw = append(make([]byte, HeaderLen, HeaderLen+len(name)+4), name...)
	sub.raw = Put16(Put16(sub.raw, qtype), dns.ClassINET)
	sub.readQuestion()
	sub.SetHash()
	return sub
}

// Name is the name in lower case and wire format.
func (q *Query) Name() []byte { return q.name[:q.nlen] }

// Spelling is the name in wire format, in the client's letter case.
func (q *Query) Spelling() []byte { return q.raw[HeaderLen : HeaderLen+q.nlen] }

// Key is the name followed by the type.
func (q *Query) Key() []byte { return q.name[:q.nlen+2] }

// seed is random, so that clients cannot choose names with the same hash.
var seed = maphash.MakeSeed()

// SetHash computes Hash.
func (q *Query) SetHash() { q.Hash = maphash.Bytes(seed, q.Key()) }

// CD tells whether the client checks signatures itself.
func (q *Query) CD() bool { return q.bits&FlagCD != 0 }

// AD tells whether the client wants to know that an answer was validated.
func (q *Query) AD() bool { return q.DO || q.bits&FlagAD != 0 }

// Len is the size of the packet.
func (q *Query) Len() int { return len(q.raw) }

// End is the offset behind the question in the packet.
func (q *Query) End() int { return q.end }

// Clone copies the query and its packet.
func (q *Query) Clone() *Query {
	c := *q
	c.raw = append([]byte(nil), q.raw[:max(q.end, min(len(q.raw), HeaderLen))]...)
	c.Perm = nil
	return &c
}

// Verdict tells what to do with a packet.
type Verdict int

const (
	Valid   Verdict = iota
	Drop            // send no reply
	Invalid         // reply with the rcode
)

// Parse reads a packet into q.
func (q *Query) Parse(raw []byte) (Verdict, uint16) {
	q.raw, q.end, q.nlen, q.Labels, q.Hash = raw, 0, 0, 0, 0
	q.options, q.Trailing = options{}, false
	if len(raw) < HeaderLen {
		return Drop, 0
	}
	q.id, q.bits = Get16(raw, 0), Get16(raw, 2)
	if q.bits&FlagQR != 0 {
		return Drop, 0
	}
	qd, an, ns, ar := Get16(raw, 4), Get16(raw, 6), Get16(raw, 8), Get16(raw, 10)
	ok := qd == 1 && q.readQuestion()
	switch {
	case q.bits>>11&0xf != 0: // another opcode
		if ok && an == 0 && ns == 0 {
			q.readAdditional(int(ar))
		}
		return Invalid, dns.RcodeNotImplemented
	case ok && q.Type == dns.TypeIXFR && an == 0 && ns == 1: // has the client's SOA record (RFC 1995)
		return Invalid, dns.RcodeRefused
	case !ok || an != 0 || ns != 0 || !q.readAdditional(int(ar)):
		return Invalid, dns.RcodeFormatError
	}
	return Valid, 0
}

// readQuestion reads the question. A compressed name is invalid there: it could only point into the header.
func (q *Query) readQuestion() bool {
	raw, off, n, labels := q.raw, HeaderLen, 0, 0
	for {
		if off >= len(raw) {
			return false
		}
		l := int(raw[off])
		if l > 63 || n+l+1 > maxName || off+1+l > len(raw) {
			return false
		}
		q.name[n] = byte(l)
		n++
		off++
		if l == 0 {
			break
		}
		for i, c := range raw[off : off+l] {
			q.name[n+i] = lowerTable[c]
		}
		n += l
		off += l
		labels++
	}
	if off+4 > len(raw) {
		return false
	}
	q.nlen, q.Labels = n, labels
	q.Type, q.Class = Get16(raw, off), Get16(raw, off+2)
	q.name[n], q.name[n+1] = raw[off], raw[off+1]
	q.end = off + 4
	return true
}

// readAdditional reads the n records behind the question: at most one OPT with the root as owner. Other records (TSIG,
// SIG) must be well-formed and are ignored.
func (q *Query) readAdditional(n int) bool {
	off, other, opts := q.end, false, 0
	for range n {
		h, ok := ReadRR(q.raw, off)
		if !ok {
			return false
		}
		off = h.End
		if h.Type != dns.TypeOPT {
			other = true
			continue
		}
		opts++
		if opts > 1 || q.raw[h.owner] != 0 || !q.readOptions(q.raw[h.Data:h.End]) {
			q.EDNS = false
			return false
		}
		q.EDNS, q.UDPSize = true, h.class
		q.Version, q.DO = uint8(h.ttl>>16), h.ttl&(1<<15) != 0
	}
	q.Trailing = off < len(q.raw)
	if other {
		var m dns.Msg
		return m.Unpack(q.raw) == nil
	}
	return true
}

// readOptions reads the options of an OPT record. All but berth's own, edns-tcp-keepalive (RFC 7828) and the client's
// subnet (RFC 7871) are ignored.
func (q *Query) readOptions(b []byte) bool {
	for len(b) > 0 {
		if len(b) < 4 {
			return false
		}
		n := 4 + int(Get16(b, 2))
		if n > len(b) {
			return false
		}
		switch Get16(b, 0) {
		case dns.EDNS0TCPKEEPALIVE:
			q.keepalive = true
		case lookups.ProbeOption:
			q.Probe = true
		case dns.EDNS0SUBNET:
			if !q.readSubnet(b[4:n]) {
				return false
			}
		}
		b = b[n:]
	}
	return true
}

// readSubnet keeps the client's subnet for the reply.
func (q *Query) readSubnet(b []byte) bool {
	if len(b) < 4 || len(b) > len(q.subnet) {
		return false
	}
	bits := int(b[2])
	switch Get16(b, 0) {
	case 0:
		bits = 0
	case 1:
		if bits > 32 {
			return false
		}
	case 2:
		if bits > 128 {
			return false
		}
	default:
		return false
	}
	if len(b) != 4+(bits+7)/8 {
		return false
	}
	q.subnetLen = copy(q.subnet[:], b)
	q.subnet[3] = 0
	return true
}
