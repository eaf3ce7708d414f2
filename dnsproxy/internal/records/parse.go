package records

import (
	"math"
	"slices"
	"strings"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

const (
	maxName     = 255
	maxPointers = 127 // in one name: one for each label
	minRecord   = 11  // the root as owner, and no data
)

// Response is a parsed response. It shares no memory with the message.
type Response struct {
	Flags uint16 // the second word of the header
	Rcode int    // with the upper bits from the OPT record
	EDNS  bool   // it has an OPT record, which is not in Additional

	Answer, Authority, Additional []Record
}

// Truncated reports whether the response has the TC bit.
func (r *Response) Truncated() bool { return r.Flags&wire.FlagTC != 0 }

// Parse reads a response whose question ends at off. It returns nil if ANSWER or AUTHORITY is malformed.
// Like stub resolvers, it overlooks a broken ADDITIONAL, and counts above the records that are there.
func Parse(msg []byte, off int) *Response {
	flags := wire.Get16(msg, 2)
	r := &Response{Flags: flags, Rcode: int(flags & 0xf)}
	counts := [3]int{int(wire.Get16(msg, 6)), int(wire.Get16(msg, 8)), int(wire.Get16(msg, 10))}
	all := make([]Record, 0, min(counts[0]+counts[1]+counts[2], len(msg)/minRecord))
	p := parser{msg: msg, off: off}
	p.text.Grow(2 * len(msg))
	for i, section := range [3]*[]Record{&r.Answer, &r.Authority, &r.Additional} {
		first := len(all)
		for n := 0; n < counts[i] && p.off < len(msg); n++ {
			record, ok := p.record()
			switch {
			case !ok && section != &r.Additional:
				return nil
			case !ok:
				p.off = len(msg)
			case record.Type == dns.TypeOPT:
				r.EDNS, r.Rcode = true, r.Rcode|int(record.TTL>>24)<<4
			default:
				all = append(all, record)
			}
		}
		*section = slices.Clip(all[first:])
	}
	return r
}

type parser struct {
	msg  []byte
	off  int             // of the next record
	text strings.Builder // the owners and the data of all records, so that they share an allocation
}

func (p *parser) record() (r Record, ok bool) {
	start := p.text.Len()
	at, ok := p.name(p.off)
	if !ok || at+10 > len(p.msg) {
		return r, false
	}
	r.Owner = p.text.String()[start:]
	r.Type, r.Class, r.TTL = wire.Get16(p.msg, at), wire.Get16(p.msg, at+2), wire.Get32(p.msg, at+4)
	size := int(wire.Get16(p.msg, at+8))
	if p.off = at + 10 + size; p.off > len(p.msg) || r.Type == dns.TypeA && size != 4 || r.Type == dns.TypeAAAA && size != 16 {
		return r, false
	}
	if l := layoutOf(r.Type); l.names > 0 {
		// Data without the names of its type may still suit the client, unless it could have pointers.
		if ok := p.expand(&r, l, at+10); ok || l.compressible {
			return r, ok
		}
	}
	start = p.text.Len()
	p.text.Write(p.msg[at+10 : p.off])
	r.Data = p.text.String()[start:]
	return r, true
}

// expand sets the data of r, which lies between data and p.off, and reports whether it has the layout.
func (p *parser) expand(r *Record, l layout, data int) bool {
	at := data + l.skip
	for range l.strings {
		if at < p.off {
			at += 1 + int(p.msg[at])
		}
	}
	if at >= p.off {
		return false
	}
	start, namesAt := p.text.Len(), at-data
	p.text.Write(p.msg[data:at])
	for range l.names {
		var ok bool
		if at, ok = p.name(at); !ok || at > p.off {
			return false
		}
	}
	namesEnd := p.text.Len() - start
	if namesEnd+p.off-at > math.MaxUint16 {
		return false
	}
	p.text.Write(p.msg[at:p.off])
	r.Data, r.namesAt, r.namesEnd = p.text.String()[start:], namesAt, namesEnd
	return true
}

// name appends the name at off to p.text, and returns the offset behind it.
func (p *parser) name(off int) (end int, ok bool) {
	if end, ok = wire.SkipName(p.msg, off); !ok {
		return 0, false
	}
	for size, pointers := 0, 0; off >= wire.HeaderLen && off < len(p.msg); {
		n := int(p.msg[off])
		if n >= 0xc0 && off+2 <= len(p.msg) && pointers < maxPointers {
			off, pointers = int(wire.Get16(p.msg, off)&0x3fff), pointers+1
			continue
		}
		if size += 1 + n; n > 63 || size > maxName || off+1+n > len(p.msg) {
			break
		}
		p.text.Write(p.msg[off : off+1+n])
		if n == 0 {
			return end, true
		}
		off += 1 + n
	}
	return 0, false
}
