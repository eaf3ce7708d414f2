package resolve

import (
	"encoding/hex"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"berth"
	"berth/dnsproxy/internal/response"

	"github.com/miekg/dns"
)

// node answers <node>.node.
func (b *build) node(n *berth.Node) Plan {
	v4, v6, host := addresses(n.Address, n.TaggedAddresses["lan_ipv4"], n.TaggedAddresses["lan_ipv6"])
	ttl := b.set.nodeTTL
	a := b.answer()
	a.Partial = true
	if host != "" && (b.qtype == dns.TypeA || b.qtype == dns.TypeAAAA || b.qtype == dns.TypeANY || b.qtype == dns.TypeCNAME) {
		return b.alias(host, ttl)
	}
	if v4.IsValid() && (b.qtype == dns.TypeA || b.qtype == dns.TypeANY) {
		a.Records = append(a.Records, response.Record{Body: response.AddressBody(v4, ttl)})
	}
	if v6.IsValid() && (b.qtype == dns.TypeAAAA || b.qtype == dns.TypeANY) {
		a.Records = append(a.Records, response.Record{Body: response.AddressBody(v6, ttl)})
	}
	if b.qtype == dns.TypeTXT || b.qtype == dns.TypeANY {
		a.Records = append(a.Records, metaRecords(n.Meta, ttl)...)
	}
	if len(a.Records) == 0 {
		return respond(b.nodata())
	}
	a.Lead = len(a.Records)
	if b.set.Zone.NodeMetaTXT && b.qtype != dns.TypeTXT && b.qtype != dns.TypeANY {
		a.Meta = metaRecords(n.Meta, ttl)
	}
	return respond(a)
}

// metaRecords is one TXT record per metadata key: key=value, quoted as in RFC 1464, or the value alone if the key begins
// with rfc1035-.
func metaRecords(meta map[string]string, ttl uint32) []response.Record {
	keys := slices.Sorted(maps.Keys(meta))
	var out []response.Record
	for _, k := range keys {
		text := meta[k]
		if !strings.HasPrefix(strings.ToLower(k), "rfc1035-") {
			text = rfc1464(k) + "=" + text
		}
		if body := response.TXTBody(ttl, text); body != nil {
			out = append(out, response.Record{Body: body})
		}
	}
	return out
}

// rfc1464 quotes an attribute name: '=' and '`' anywhere, blanks at the edges.
func rfc1464(key string) string {
	first := len(key) - len(strings.TrimLeft(key, " \t"))
	last := len(strings.TrimRight(key, " \t"))
	var sb strings.Builder
	for i := range len(key) {
		if c := key[i]; c == '=' || c == '`' || i < first || i >= last {
			sb.WriteByte('`')
		}
		sb.WriteByte(key[i])
	}
	return sb.String()
}

// addr answers <hex>.addr: the digits are the address.
func (b *build) addr(digits string) *response.Response {
	raw, err := hex.DecodeString(digits)
	if err != nil || len(raw) != 4 && len(raw) != 16 {
		return b.nxdomain()
	}
	ip, _ := netip.AddrFromSlice(raw)
	want := uint16(dns.TypeA)
	if ip.Is6() {
		want = dns.TypeAAAA
	}
	if b.qtype != want && b.qtype != dns.TypeANY {
		return b.nodata()
	}
	return b.address(b.set.nodeTTL, ip)
}

// address answers with those of the addresses that have the question's type.
func (b *build) address(ttl uint32, ips ...netip.Addr) *response.Response {
	a := b.answer()
	a.Partial = true
	wanted := make([]netip.Addr, 0, 4)
	for _, ip := range ips {
		if ip = ip.Unmap(); ip.IsValid() && b.qtype == dns.TypeANY || ip.Is4() == (b.qtype == dns.TypeA) && ip.Is6() == (b.qtype == dns.TypeAAAA) {
			wanted = append(wanted, ip)
		}
	}
	if len(wanted) == 0 {
		return b.nodata()
	}
	a.AddAddresses(wanted, ttl)
	return a
}
