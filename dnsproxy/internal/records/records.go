// Package records takes the records out of a response and packs them into another message. It knows only
// where record data has names, which may point elsewhere in their message. All other data stays bytes.
package records

import (
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// Record is a resource record without compression. Names are in wire format and keep their letter case.
type Record struct {
	Owner       string
	Type, Class uint16
	TTL         uint32
	Data        string

	namesAt, namesEnd int // the part of Data that has names
}

// Target returns the name in the data of a type that has one, such as CNAME, MX or SRV.
func (r *Record) Target() string { return r.Data[r.namesAt:r.namesEnd] }

// IsAddress reports whether r is an A or AAAA record.
func (r *Record) IsAddress() bool { return r.Type == dns.TypeA || r.Type == dns.TypeAAAA }

// AppendBody appends all of r but its owner, without compression.
func (r *Record) AppendBody(b []byte) []byte { return append(r.appendFields(b), r.Data...) }

func (r *Record) appendFields(b []byte) []byte {
	b = wire.Put32(wire.Put16(wire.Put16(b, r.Type), r.Class), r.TTL)
	return wire.Put16(b, uint16(len(r.Data)))
}

// layout says where a type's data has names.
type layout struct {
	skip, strings int // bytes, then character strings, before the names
	names         int
	compressible  bool
}

// layoutOf follows RFC 3597, section 4: only the types of RFC 1035 may be compressed, but some servers
// compress later ones too.
func layoutOf(rtype uint16) layout {
	switch rtype {
	case dns.TypeCNAME, dns.TypeNS, dns.TypePTR, dns.TypeMB, dns.TypeMD, dns.TypeMF, dns.TypeMG, dns.TypeMR:
		return layout{names: 1, compressible: true}
	case dns.TypeSOA, dns.TypeMINFO:
		return layout{names: 2, compressible: true}
	case dns.TypeMX:
		return layout{skip: 2, names: 1, compressible: true}
	case dns.TypeDNAME, dns.TypeNXT, dns.TypeNSEC:
		return layout{names: 1}
	case dns.TypeRP:
		return layout{names: 2}
	case dns.TypeAFSDB, dns.TypeRT, dns.TypeKX, dns.TypeSVCB, dns.TypeHTTPS:
		return layout{skip: 2, names: 1}
	case dns.TypePX:
		return layout{skip: 2, names: 2}
	case dns.TypeNAPTR:
		return layout{skip: 4, strings: 3, names: 1}
	case dns.TypeSRV:
		return layout{skip: 6, names: 1}
	case dns.TypeSIG, dns.TypeRRSIG:
		return layout{skip: 18, names: 1}
	}
	return layout{}
}

// Lower returns a name with its ASCII letters in lower case. Other bytes are no letters in DNS (RFC 4343).
func Lower(name string) string {
	var lower []byte
	for i := range len(name) {
		if c := name[i]; 'A' <= c && c <= 'Z' {
			if lower == nil {
				lower = []byte(name)
			}
			lower[i] = c + 'a' - 'A'
		}
	}
	if lower == nil {
		return name
	}
	return string(lower)
}
