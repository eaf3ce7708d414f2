package resolve

import (
	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// answer is an authoritative answer without records.
func (b *build) answer() *response.Response {
	return &response.Response{Basis: response.Basis{Settings: &b.set.Settings, Brief: b.brief}, Authoritative: true, Sorted: b.sorted, EDE: wire.NoEDE}
}

// nxdomain says that the name does not exist.
func (b *build) nxdomain() *response.Response {
	a := b.nodata()
	a.Rcode = dns.RcodeNameError
	return a
}

// nodata says that the name exists without records of the type.
func (b *build) nodata() *response.Response {
	a := b.answer()
	a.SOA = b.soa()
	return a
}

// servfail says that there is no answer, and why.
func (b *build) servfail(ede uint16) *response.Response {
	return &response.Response{Basis: response.Basis{Settings: &b.set.Settings}, Rcode: dns.RcodeServerFailure, EDE: ede}
}

// soa is the SOA record for a negative answer (RFC 2308), without its serial. The owner is the longest configured zone that
// the question's name is in, or else the name itself.
func (b *build) soa() []byte {
	return append(wire.Put16(nil, 0xc000|uint16(wire.HeaderLen+b.apex)), b.soaBody(b.at)...)
}

// soaBody is the SOA record without owner. at is the offset of the domain in the question's name, or -1.
func (b *build) soaBody(at int) []byte {
	data := append([]byte{2, 'n', 's'}, b.tail(at)...)
	data = append(data, 10)
	data = append(data, "hostmaster"...)
	data = append(data, b.tail(at)...)
	for _, v := range []uint32{0, 3600, 600, 86400, b.set.negTTL} {
		data = wire.Put32(data, v)
	}
	return append(response.Body(dns.TypeSOA, b.set.negTTL, len(data)), data...)
}

// tail is a compression pointer to the domain in the question, or the whole domain.
func (b *build) tail(at int) []byte {
	if at >= 0 {
		return wire.Put16(nil, 0xc000|uint16(wire.HeaderLen+at))
	}
	return b.zone.wire
}

// local is the answer in a zone of ours without data.
func (b *build) local(apex bool) *response.Response {
	if apex {
		return b.nodata()
	}
	return b.nxdomain()
}
