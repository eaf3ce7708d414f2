package resolve

import (
	"bytes"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"berth/dnsproxy/internal/response"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// maxPointers is the most names in the answer for an address.
const maxPointers = 8

// reverseAddr reads a reverse name. full is false for names that cover a whole network.
func reverseAddr(name []byte) (ip netip.Addr, full, ok bool) {
	if !bytes.HasSuffix(name, []byte("arpa\x00")) { // most names need not be split
		return ip, false, false
	}
	labels := wire.SplitName(name)
	n := len(labels)
	if n < 2 || labels[n-1] != "arpa" {
		return ip, false, false
	}
	switch labels[n-2] {
	case "in-addr":
		var b [4]byte
		for i := range min(4, n-2) {
			v, err := strconv.ParseUint(labels[n-3-i], 10, 8)
			if err != nil || len(labels[n-3-i]) > 1 && labels[n-3-i][0] == '0' {
				return ip, false, true
			}
			b[i] = byte(v)
		}
		return netip.AddrFrom4(b), n == 6, true
	case "ip6":
		var b [16]byte
		for i := range min(32, n-2) {
			l := labels[n-3-i]
			v, err := strconv.ParseUint(l, 16, 8)
			if err != nil || len(l) != 1 {
				return ip, false, true
			}
			b[i/2] |= byte(v) << (4 * (1 - i%2))
		}
		return netip.AddrFrom16(b), n == 34, true
	}
	return ip, false, false
}

// reverseName is the wire name for PTR questions about ip.
func reverseName(ip netip.Addr) []byte {
	text, _ := dns.ReverseAddr(ip.Unmap().WithZone("").String())
	name, _ := wire.PackName(text)
	return name
}

// fromCatalogAddresses claims the reverse names of the catalog's addresses. With consul.reverse_names set to fallback, it
// only leaves its response for the case that the later sources have none.
func fromCatalogAddresses(r *request) (Plan, bool) {
	ip, full, _ := reverseAddr(r.q.Name())
	if !full {
		return Plan{}, false
	}
	v := r.resolver.view()
	if v == nil || !v.Synced() {
		return Plan{}, false
	}
	a := r.pointers(v, ip)
	if a == nil || r.set.Zone.ReverseNames == ReverseFallback {
		r.reverse = a
		return Plan{}, false
	}
	return respond(a), true
}

// fromPrivateReverse claims the reverse names of private networks, which public DNS must not see (RFC 6303).
func fromPrivateReverse(r *request) (Plan, bool) {
	ip, full, ok := reverseAddr(r.q.Name())
	private, at := zoneOf(privateZones, r.q.Name())
	if !ok || private == nil || r.set.fwd.NoBogusPriv {
		return Plan{}, false
	}
	r.apex = at
	isNetwork := !full && ip.IsValid()
	a := r.local(at == 0 || isNetwork)
	if full && (ip.IsLoopback() || ip.IsUnspecified()) {
		return respond(a).matching(private.text), true
	}
	return r.askLAN(r.set.fwd.StrictBogusPriv, a).matching(private.text), true
}

// pointers is at most maxPointers names of an address, nodes first; nil if there is none.
func (b *build) pointers(v View, ip netip.Addr) *response.Response {
	a := b.answer()
	for _, n := range v.Addr(ip) {
		prefix := n.Node + ".node"
		if n.Service != "" {
			prefix = strings.ToLower(n.Service) + ".service"
		}
		if name, ok := b.below(prefix); ok {
			a.Records = append(a.Records, response.Record{Body: response.NameBody(dns.TypePTR, b.set.nodeTTL, name)})
		}
		if len(a.Records) == maxPointers {
			break
		}
	}
	if len(a.Records) == 0 {
		return nil
	}
	a.Lead = len(a.Records)
	if b.qtype != dns.TypePTR && b.qtype != dns.TypeANY {
		return b.nodata()
	}
	return a
}

// privateZones are the reverse zones that public DNS is never asked about (RFC 6303).
var privateZones = func() []domain {
	names := []string{
		"10.in-addr.arpa", "168.192.in-addr.arpa", "0.in-addr.arpa", "127.in-addr.arpa", "254.169.in-addr.arpa",
		"2.0.192.in-addr.arpa", "100.51.198.in-addr.arpa", "113.0.203.in-addr.arpa", "255.255.255.255.in-addr.arpa",
		"d.f.ip6.arpa", "c.f.ip6.arpa", "8.e.f.ip6.arpa", "9.e.f.ip6.arpa", "a.e.f.ip6.arpa", "b.e.f.ip6.arpa",
		"8.b.d.0.1.0.0.2.ip6.arpa",
	}
	for i := 16; i < 32; i++ {
		names = append(names, fmt.Sprintf("%d.172.in-addr.arpa", i))
	}
	var zones []domain
	for _, n := range names {
		zones = append(zones, newDomain(n))
	}
	for _, ip := range []string{"::", "::1"} {
		name := reverseName(netip.MustParseAddr(ip))
		zones = append(zones, domain{wire: name, text: strings.TrimSuffix(wire.NameText(name), ".")})
	}
	return zones
}()
