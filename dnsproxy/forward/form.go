package forward

import (
	"crypto/rand"
	"encoding/binary"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/host/hostclock"

	"github.com/miekg/dns"
)

const (
	// plainFor is how long an upstream that has failed with EDNS is asked without it.
	plainFor = time.Hour
	// ednsTrusted is how long after a response with EDNS a lost query is not blamed on EDNS.
	ednsTrusted = time.Minute
	// maxDatagram is what socket.Lines can receive.
	maxDatagram = 4096
)

// form is the part of a query to an upstream that may differ from the client's.
type form struct {
	size uint16 // of the largest response over UDP; 0: no EDNS
	ad   bool
	noRD bool // for probes
}

// usualForm gets a response that suits all clients, so that they share a cache entry. For that it sets
// AD whatever this client did (RFC 6840, 5.7). DO needs EDNS, so it is always tried: one stray FORMERR
// must not strip signatures for an hour.
func (u *upstream) usualForm(q *wire.Query, now time.Time) form {
	if !q.DO && u.noEDNS.Load() > hostclock.Steady(now) {
		return plainForm(q)
	}
	return form{size: wire.MaxUDP, ad: q.DO || u.trusted()}
}

// plainForm is that of libc, which any upstream takes.
func plainForm(q *wire.Query) form { return form{ad: q.AD()} }

// clientsForm differs from the client's query only in ID, RD and the options of EDNS.
func clientsForm(q *wire.Query) form {
	if !q.EDNS {
		return plainForm(q)
	}
	return form{size: min(max(q.UDPSize, dns.MinMsgSize), maxDatagram), ad: q.AD()}
}

// pack makes the query for an upstream, with a random ID. The name is spelt as the client did: some
// servers deny a name in another letter case, and nothing tells that from a true NXDOMAIN.
func (f form) pack(q *wire.Query) []byte {
	b := make([]byte, wire.HeaderLen, q.End()+wire.OptLen)
	_, _ = rand.Read(b[:2])
	bits := uint16(wire.FlagRD)
	if f.noRD {
		bits = 0
	}
	if q.CD() {
		bits |= wire.FlagCD
	}
	if f.ad {
		bits |= wire.FlagAD
	}
	binary.BigEndian.PutUint16(b[2:], bits)
	b[5] = 1
	b = wire.Put16(wire.Put16(append(b, q.Spelling()...), q.Type), dns.ClassINET)
	if f.size > 0 {
		b[11] = 1
		b = append(wire.Put16(append(b, 0, 0, byte(dns.TypeOPT)), f.size), 0, 0, 0, 0, 0, 0)
		if q.DO {
			b[len(b)-4] = 1 << 7
		}
	}
	return b
}
