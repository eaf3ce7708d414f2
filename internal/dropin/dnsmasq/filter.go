package dnsmasq

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Filter checks and rewrites the addresses in responses of upstreams.
type Filter struct {
	StopRebind bool

	localhostOK bool
	rebindOK    Domains
	bogus       []netip.Prefix
	aliases     []alias
}

// alias replaces the bits of mask in an IPv4 address.
type alias struct {
	old, new, mask uint32
	only           *addrRange // instead of old
}

// Empty reports whether the filter changes nothing.
func (f *Filter) Empty() bool { return !f.StopRebind && len(f.bogus)+len(f.aliases) == 0 }

// Bogus reports whether a response with this address stands for NXDOMAIN.
func (f *Filter) Bogus(ip netip.Addr) bool {
	return slices.ContainsFunc(f.bogus, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// notPublic are the networks that dnsmasq counts as private besides those of RFC 1918 and RFC 4193.
var notPublic = []netip.Prefix{
	netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("198.51.100.0/24"),
	netip.MustParsePrefix("203.0.113.0/24"), netip.MustParsePrefix("255.255.255.255/32"),
	netip.MustParsePrefix("2001:db8::/32"), netip.MustParsePrefix("fec0::/10"),
}

// Rebinds reports whether stop-dns-rebind forbids an address for a name, which is as for Match.
func (f *Filter) Rebinds(name string, ip netip.Addr) bool {
	if !f.StopRebind || f.rebindOK.Match(name, 0).Action != NoMatch {
		return false
	}
	ip = ip.Unmap()
	if ip.IsLoopback() || ip.IsUnspecified() || ip.Is4() && ip.As4()[0] == 0 {
		return !f.localhostOK
	}
	return ip.IsPrivate() || ip.IsLinkLocalUnicast() ||
		slices.ContainsFunc(notPublic, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// Rewrite applies the last alias line that matches.
func (f *Filter) Rewrite(ip netip.Addr) netip.Addr {
	if !ip.Is4() {
		return ip
	}
	n := uint32Of(ip)
	for _, a := range slices.Backward(f.aliases) {
		if a.only == nil && n&a.mask == a.old&a.mask || a.only != nil && a.only.contains(ip) {
			ip, _ = netip.AddrFromSlice(binary.BigEndian.AppendUint32(nil, n&^a.mask|a.new&a.mask))
			break
		}
	}
	return ip
}

func uint32Of(ip netip.Addr) uint32 { return binary.BigEndian.Uint32(ip.AsSlice()) }

func (p *parser) rebindDomainOK(l line) error {
	value := l.value()
	if !strings.HasPrefix(value, "/") {
		value = "/" + value
	}
	if !strings.HasSuffix(value[1:], "/") {
		value += "/"
	}
	patterns, _, err := p.cutPatterns(value)
	for _, pattern := range patterns {
		p.Filter.rebindOK.rule(pattern).standard = true
	}
	return err
}

func (p *parser) bogusNXDomain(l line) error {
	prefix, err := parsePrefix(l.value())
	p.Filter.bogus = append(p.Filter.bogus, prefix)
	return err
}

func (p *parser) alias(l line) error {
	f := l.fields()
	from, to, isRange := strings.Cut(f[0], "-")
	if !isRange {
		to = from
	}
	var addrs [4]netip.Addr
	for i, text := range []string{from, to, field(f, 1), cmp.Or(field(f, 2), "255.255.255.255")} {
		if addrs[i], _ = netip.ParseAddr(strings.TrimSpace(text)); !addrs[i].Is4() {
			return errors.New("write OLD[-LAST],NEW[,MASK] with IPv4 addresses")
		}
	}
	a := alias{old: uint32Of(addrs[0]), new: uint32Of(addrs[2]), mask: uint32Of(addrs[3])}
	if isRange {
		a.only = &addrRange{addrs[0], addrs[1]}
	}
	p.Filter.aliases = append(p.Filter.aliases, a)
	return nil
}

func (p *parser) filterType(qtype uint16) { p.FilterTypes = append(p.FilterTypes, qtype) }

func (p *parser) filterRR(l line) error {
	for _, text := range l.fields() {
		qtype, ok := typeNumbers[strings.ToUpper(text)]
		if !ok {
			n, err := parseNumber(text, maxUint16)
			if err != nil {
				return fmt.Errorf("the record type %q is not known: write its number", text)
			}
			qtype = uint16(n)
		}
		p.filterType(qtype)
	}
	return nil
}
