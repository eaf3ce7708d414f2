package dnsproxy

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// answer is an authoritative answer without records.
func (b *build) answer() *answer {
	return &answer{source: source{set: &b.set.responseSettings, brief: b.brief}, aa: true, sorted: b.sorted, ede: wire.NoEDE}
}

// nxdomain says that the name does not exist.
func (b *build) nxdomain() *answer {
	a := b.nodata()
	a.rcode = dns.RcodeNameError
	return a
}

// nodata says that the name exists without records of the type.
func (b *build) nodata() *answer {
	a := b.answer()
	a.soa = b.soa()
	return a
}

// servfail says that there is no answer, and why.
func (b *build) servfail(ede uint16) *answer {
	return &answer{source: source{set: &b.set.responseSettings}, rcode: dns.RcodeServerFailure, ede: ede}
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
	return append(rrBody(dns.TypeSOA, b.set.negTTL, len(data)), data...)
}

// setSerial writes the serial of the SOA record at the end of msg.
func setSerial(msg []byte, serial uint32) {
	binary.BigEndian.PutUint32(msg[len(msg)-20:], serial)
}

// tail is a compression pointer to the domain in the question, or the whole domain.
func (b *build) tail(at int) []byte {
	if at >= 0 {
		return wire.Put16(nil, 0xc000|uint16(wire.HeaderLen+at))
	}
	return b.zone.wire
}

// addressBody is the packed A or AAAA record of an address, without owner.
func addressBody(ip netip.Addr, ttl uint32) []byte {
	if ip.Is4() {
		data := ip.As4()
		return append(rrBody(dns.TypeA, ttl, len(data)), data[:]...)
	}
	data := ip.As16()
	return append(rrBody(dns.TypeAAAA, ttl, len(data)), data[:]...)
}

// addAddresses adds a record for each address, or for a sample if no message could hold them all.
func (a *answer) addAddresses(addrs []netip.Addr, ttl uint32) {
	a.recs = slices.Grow(a.recs, min(len(addrs), maxRecords))
	for i := range spread(len(addrs), maxRecords) {
		a.recs = append(a.recs, record{body: addressBody(addrs[i], ttl)})
	}
}

// rrBody is a packed record up to its data, which has n bytes.
func rrBody(typ uint16, ttl uint32, n int) []byte {
	b := make([]byte, 0, 10+n)
	b = wire.Put16(wire.Put16(b, typ), dns.ClassINET)
	return wire.Put16(wire.Put32(b, ttl), uint16(n))
}

// nameBody is a packed record whose data is one name.
func nameBody(typ uint16, ttl uint32, name []byte) []byte {
	return append(rrBody(typ, ttl, len(name)), name...)
}

// txtBody is a packed TXT record; longer strings are split (RFC 1035 3.3.14).
func txtBody(ttl uint32, text string) []byte {
	var data []byte
	for first := true; first || text != ""; first = false {
		n := min(len(text), 255)
		data = append(append(data, byte(n)), text[:n]...)
		text = text[n:]
	}
	if len(data) > 0xffff {
		return nil
	}
	return append(rrBody(dns.TypeTXT, ttl, len(data)), data...)
}

// srvBody is a packed SRV record; the target is never compressed (RFC 2782).
func srvBody(ttl uint32, priority, weight, port uint16, target []byte) []byte {
	body := rrBody(dns.TypeSRV, ttl, 6+len(target))
	body = wire.Put16(wire.Put16(wire.Put16(body, priority), weight), port)
	return append(body, target...)
}
