package response

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// Body is a packed record up to its data, which has n bytes.
func Body(typ uint16, ttl uint32, n int) []byte {
	b := make([]byte, 0, 10+n)
	b = wire.Put16(wire.Put16(b, typ), dns.ClassINET)
	return wire.Put16(wire.Put32(b, ttl), uint16(n))
}

// AddressBody is the packed A or AAAA record of an address, without owner.
func AddressBody(ip netip.Addr, ttl uint32) []byte {
	if ip.Is4() {
		data := ip.As4()
		return append(Body(dns.TypeA, ttl, len(data)), data[:]...)
	}
	data := ip.As16()
	return append(Body(dns.TypeAAAA, ttl, len(data)), data[:]...)
}

// NameBody is a packed record whose data is one name.
func NameBody(typ uint16, ttl uint32, name []byte) []byte {
	return append(Body(typ, ttl, len(name)), name...)
}

// TXTBody is a packed TXT record; longer strings are split (RFC 1035 3.3.14).
func TXTBody(ttl uint32, text string) []byte {
	var data []byte
	for first := true; first || text != ""; first = false {
		n := min(len(text), 255)
		data = append(append(data, byte(n)), text[:n]...)
		text = text[n:]
	}
	if len(data) > 0xffff {
		return nil
	}
	return append(Body(dns.TypeTXT, ttl, len(data)), data...)
}

// SRVBody is a packed SRV record; the target is never compressed (RFC 2782).
func SRVBody(ttl uint32, priority, weight, port uint16, target []byte) []byte {
	body := Body(dns.TypeSRV, ttl, 6+len(target))
	body = wire.Put16(wire.Put16(wire.Put16(body, priority), weight), port)
	return append(body, target...)
}

// setSerial writes the serial of the SOA record at the end of msg.
func setSerial(msg []byte, serial uint32) {
	binary.BigEndian.PutUint32(msg[len(msg)-20:], serial)
}

// AddAddresses adds a record for each address, or for a sample if no message could hold them all.
func (a *Response) AddAddresses(addrs []netip.Addr, ttl uint32) {
	a.Records = slices.Grow(a.Records, min(len(addrs), MaxRecords))
	for i := range Spread(len(addrs), MaxRecords) {
		a.Records = append(a.Records, Record{Body: AddressBody(addrs[i], ttl)})
	}
}

// Take adds the records of another response, which are about name.
func (a *Response) Take(other *Response, name []byte) {
	a.Limit, a.UDPLimit, a.Heaviest, a.Sorted = other.Limit, other.UDPLimit, other.Heaviest, other.Sorted
	a.Lead += other.Lead
	for i := range Spread(other.Count(), MaxRecords) {
		r := *other.Record(i)
		if r.Owner == nil {
			r.Owner = name
		}
		a.Records = append(a.Records, r)
	}
	if other.Rcode == dns.RcodeServerFailure {
		a.EDE = other.EDE
	}
}
