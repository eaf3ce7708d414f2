package records

import (
	"encoding/binary"

	"berth/dnsproxy/wire"
)

// maxPointer is the highest offset that a compression pointer can hold.
const maxPointer = 0x3fff

// Packer packs the records that follow a question. Pointers lead only to earlier names, so a message
// may be cut behind any record, and its ID and TTLs may change. Reset makes the zero value ready.
type Packer struct {
	name     string // of the question
	base     int    // offset of body in the message
	body     []byte
	suffixes map[string]int // offsets in the message; names in record data keep their case, so it counts
}

// Reset begins a message whose question has the name, in lower case.
func (p *Packer) Reset(name string) {
	if p.suffixes == nil {
		p.suffixes = map[string]int{}
	}
	clear(p.suffixes)
	p.name, p.base, p.body = name, wire.HeaderLen+len(name)+4, p.body[:0]
	for at := 0; name[at] != 0; at += 1 + int(name[at]) {
		p.suffixes[name[at:]] = wire.HeaderLen + at
	}
}

// Body returns the records so far. It is valid until the next Reset.
func (p *Packer) Body() []byte { return p.body }

// Add appends r, and returns the offset of its TTL in Body.
func (p *Packer) Add(r *Record) (ttl int) {
	if len(r.Owner) == len(p.name) && Lower(r.Owner) == p.name { // each client gets its own spelling
		p.addName(p.name, true)
	} else {
		p.addName(r.Owner, true)
	}
	p.body = r.appendFields(p.body)
	data := len(p.body)
	p.body = append(p.body, r.Data[:r.namesAt]...)
	for names := r.Target(); names != ""; {
		n := nameLen(names)
		p.addName(names[:n], layoutOf(r.Type).compressible)
		names = names[n:]
	}
	p.body = append(p.body, r.Data[r.namesEnd:]...)
	binary.BigEndian.PutUint16(p.body[data-2:], uint16(len(p.body)-data))
	return data - 6
}

func (p *Packer) addName(name string, compress bool) {
	for ; name[0] != 0; name = name[1+name[0]:] {
		at, known := p.suffixes[name]
		if known && compress {
			p.body = wire.Put16(p.body, 0xc000|uint16(at))
			return
		}
		if at = p.base + len(p.body); !known && at <= maxPointer {
			p.suffixes[name] = at
		}
		p.body = append(p.body, name[:1+name[0]]...)
	}
	p.body = append(p.body, 0)
}

func nameLen(names string) (n int) {
	for names[n] != 0 {
		n += 1 + int(names[n])
	}
	return n + 1
}
