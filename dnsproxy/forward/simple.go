package forward

import (
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

const (
	// toQuestion is the compression pointer to the name of the question.
	toQuestion = 0xc000 | wire.HeaderLen
	// maxSimpleNegative is a size that fits every client, however badly the upstream compresses names.
	maxSimpleNegative = 400
	// soaNumbers is the size of the five numbers at the end of an SOA record.
	soaNumbers = 20
	maxNameLen = 255
)

// simpleEntry is newEntry for responses from which nothing has to be removed: addresses of the queried
// name, or only an SOA record. It keeps the upstream's bytes, which saves unpacking, packing and
// unpacking again. For any other response, valid or not, it returns nil. msg has the question of q.
func simpleEntry(q *wire.Query, msg []byte, cfg *CacheConfig) *entry {
	flags, answers, authorities := wire.Get16(msg, 2), int(wire.Get16(msg, 6)), wire.Get16(msg, 8)
	rcode := flags & 0xf
	var end int
	var negativeTTL uint32
	switch {
	case flags&wire.FlagTC != 0:
	case answers > 0 && authorities == 0 && rcode == dns.RcodeSuccess:
		end = skipAddresses(q, msg, answers)
	case answers == 0 && authorities == 1 && (rcode == dns.RcodeSuccess || rcode == dns.RcodeNameError):
		end, negativeTTL = skipSOA(q, msg)
	}
	if end == 0 || !emptyAdditional(msg, end) {
		return nil
	}
	e := emptyEntry(q, rcode, flags&wire.FlagAD != 0)
	if e.cut(msg, q.End(), true) != nil {
		return nil
	}
	e.proof = e.ns > 0
	e.life = e.lifetime(answers > 0, negativeTTL, cfg)
	e.findTurns()
	return e
}

// skipAddresses returns the offset behind n addresses of the queried name and type, or 0.
func skipAddresses(q *wire.Query, msg []byte, n int) int {
	off := q.End()
	for range n {
		rr, ok := wire.ReadRR(msg, off)
		size := rr.End - rr.Data
		address := rr.Type == dns.TypeA && size == 4 || rr.Type == dns.TypeAAAA && size == 16
		if !ok || !address || rr.Type != q.Type || wire.Get16(msg, off) != toQuestion || q.Labels == 0 {
			return 0
		}
		off = rr.End
	}
	return off
}

// skipSOA returns the offset behind the SOA record that follows the question, or 0, and how long the
// record lets a negative response be cached.
func skipSOA(q *wire.Query, msg []byte) (end int, ttl uint32) {
	rr, ok := wire.ReadRR(msg, q.End())
	if !ok || rr.Type != dns.TypeSOA || rr.End > maxSimpleNegative {
		return 0, 0
	}
	names := nameChecker{msg: msg[:rr.End]}
	names.skip(wire.HeaderLen)
	names.skip(q.End())
	mailbox := names.skip(rr.Data)
	if names.skip(mailbox)+soaNumbers != rr.End || names.bad {
		return 0, 0
	}
	if ttl = wire.Get32(msg, rr.TTLOffset); ttl >= 1<<31 {
		ttl = 0
	}
	return rr.End, min(ttl, wire.Get32(msg, rr.End-4))
}

// nameChecker validates the names of a message in their order. A pointer must lead to a label of an
// earlier name: other bytes, such as the ID and the TTLs, differ in each reply.
type nameChecker struct {
	msg   []byte
	sizes [maxSimpleNegative]uint8 // of the name from the label at each offset on; 0: no label
	bad   bool
}

// skip returns the offset behind the name at start, or sets bad.
func (c *nameChecker) skip(start int) int {
	end, ok := wire.SkipName(c.msg, start)
	if !ok {
		c.bad = true
		return start
	}
	last := start // the root label or the pointer
	for c.msg[last] != 0 && c.msg[last] < 0xc0 {
		last += 1 + int(c.msg[last])
	}
	rest := 0
	if c.msg[last] == 0 {
		rest = 1
	} else if target := int(wire.Get16(c.msg, last) &^ 0xc000); target < start {
		rest = int(c.sizes[target])
	}
	c.bad = c.bad || rest == 0 || last-start+rest > maxNameLen
	for at := start; at < last; at += 1 + int(c.msg[at]) {
		c.sizes[at] = uint8(last - at + rest)
	}
	return end
}

// emptyAdditional reports whether msg ends at off, or after an OPT record that has neither options nor
// an extended rcode.
func emptyAdditional(msg []byte, off int) bool {
	count := wire.Get16(msg, 10)
	if count == 0 {
		return off == len(msg)
	}
	rr, ok := wire.ReadRR(msg, off)
	return ok && count == 1 && off+wire.OptLen == len(msg) && rr.Type == dns.TypeOPT && msg[rr.TTLOffset] == 0
}
