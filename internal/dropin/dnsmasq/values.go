package dnsmasq

import (
	"fmt"
	"math"
	"net/netip"
	"strconv"
	"strings"
	"unicode"

	"berth/internal/config"

	"golang.org/x/net/idna"
)

const (
	maxTTL    = math.MaxInt32 // RFC 2181, section 8
	maxUint16 = math.MaxUint16
)

// parseNumber takes an empty text for 0, as dnsmasq does.
func parseNumber(text string, limit int) (int, error) {
	if text == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil || int(n) > limit {
		return 0, fmt.Errorf("%q is not a number from 0 to %d", text, limit)
	}
	return int(n), nil
}

func isNumber(text string) bool { return text != "" && strings.Trim(text, "0123456789") == "" }

func parseAddr(text string) (netip.Addr, error) {
	ip, err := netip.ParseAddr(text)
	if err != nil {
		return ip, fmt.Errorf("%q is not an IP address", text)
	}
	return ip, nil
}

// parsePrefix takes an address for a network of one.
func parsePrefix(text string) (netip.Prefix, error) {
	if ip, err := netip.ParseAddr(text); err == nil {
		return netip.PrefixFrom(ip, ip.BitLen()), nil
	}
	prefix, err := netip.ParsePrefix(text)
	if err != nil {
		return prefix, fmt.Errorf("%q is neither an IP address nor a network such as 10.0.0.0/8", text)
	}
	return prefix.Masked(), nil
}

// addrRange includes both ends.
type addrRange struct{ from, to netip.Addr }

func (r addrRange) contains(ip netip.Addr) bool {
	return r.from.Compare(ip) <= 0 && ip.Compare(r.to) <= 0
}

// cutRange reads "NETWORK", "ADDRESS" or "FROM,TO" at the start of fields.
func cutRange(fields []string) (r addrRange, rest []string, err error) {
	prefix, err := parsePrefix(fields[0])
	if err != nil {
		return r, nil, err
	}
	r.from, rest = prefix.Addr(), fields[1:]
	if to, err := netip.ParseAddr(field(rest, 0)); err == nil && to.BitLen() == r.from.BitLen() {
		r.to = to
		return r, rest[1:], nil
	}
	last := r.from.AsSlice()
	for bit := prefix.Bits(); bit < r.from.BitLen(); bit++ {
		last[bit/8] |= 0x80 >> (bit % 8)
	}
	r.to, _ = netip.AddrFromSlice(last)
	return r, rest, nil
}

// field is "" beyond the end.
func field(fields []string, i int) string {
	if i < len(fields) {
		return fields[i]
	}
	return ""
}

// canonical returns a name as queries have it: in lower case and Punycode, without the final dot.
func canonical(name string) string {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	if strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII }) {
		if ascii, err := idna.Punycode.ToASCII(name); err == nil {
			return ascii
		}
	}
	return name
}

func parseName(text string) (string, error) {
	name := canonical(text)
	if config.CheckName(name) != nil || strings.HasSuffix(name, ".") {
		return "", fmt.Errorf("%q is not a domain name", text)
	}
	return name, nil
}

// parseTarget also takes "" and "." for the root.
func parseTarget(text string) (string, error) {
	if text == "" || text == "." {
		return "", nil
	}
	return parseName(text)
}

// within reports whether name is domain or below it.
func within(name, domain string) bool {
	return name == domain || strings.HasSuffix(name, "."+domain)
}

// reverseZones returns the fewest zones below in-addr.arpa or ip6.arpa that make up a network.
func reverseZones(prefix netip.Prefix) (zones []string) {
	labelBits, base, zone := 8, 10, "in-addr.arpa"
	digits := prefix.Addr().AsSlice()
	if prefix.Addr().Is6() {
		labelBits, base, zone, digits = 4, 16, "ip6.arpa", nil
		for _, b := range prefix.Addr().AsSlice() {
			digits = append(digits, b>>4, b&0xf)
		}
	}
	whole, partial := prefix.Bits()/labelBits, prefix.Bits()%labelBits
	for _, digit := range digits[:whole] {
		zone = strconv.FormatInt(int64(digit), base) + "." + zone
	}
	if partial == 0 {
		return []string{zone}
	}
	for i := range int64(1) << (labelBits - partial) {
		zones = append(zones, strconv.FormatInt(int64(digits[whole])+i, base)+"."+zone)
	}
	return zones
}

func reverseName(ip netip.Addr) string {
	return reverseZones(netip.PrefixFrom(ip, ip.BitLen()))[0]
}
