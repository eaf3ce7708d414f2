package dnsmasq

import (
	"errors"
	"math/big"
	"net/netip"
	"strings"
)

// synthDomain names each address of a range: prefix10-0-0-1.domain, or prefix0.domain by index.
type synthDomain struct {
	addrRange
	domain, prefix string
	indexed        bool
}

func (p *parser) synthDomain(l line) (err error) {
	f := l.fields()
	if len(f) < 2 {
		return errors.New("write DOMAIN,RANGE[,PREFIX]")
	}
	var s synthDomain
	if s.domain, err = parseName(f[0]); err != nil {
		return err
	}
	if s.addrRange, f, err = cutRange(f[1:]); err != nil {
		return err
	}
	s.prefix, s.indexed = strings.CutSuffix(strings.ToLower(field(f, 0)), "*")
	p.data.synth = append(p.data.synth, s)
	return nil
}

// SynthAddress returns the address record that synth-domain gives a name, which is as for Match.
func (c *Config) SynthAddress(name string) (Record, bool) {
	for _, s := range c.data.synth {
		label, below := strings.CutSuffix(name, "."+s.domain)
		label, prefixed := strings.CutPrefix(label, s.prefix)
		if !below || !prefixed || strings.Contains(label, ".") {
			continue
		}
		if ip := s.address(label); s.contains(ip) {
			return Record{Name: name, Type: addressType(ip), TTL: c.LocalTTL, Data: ip.AsSlice()}, true
		}
	}
	return Record{}, false
}

// SynthPointer returns the PTR record that synth-domain gives an address.
func (c *Config) SynthPointer(ip netip.Addr) (Record, bool) {
	for _, s := range c.data.synth {
		if !s.contains(ip) {
			continue
		}
		if name, err := parseName(s.prefix + s.label(ip) + "." + s.domain); err == nil {
			data := appendName(nil, name)
			return Record{Name: reverseName(ip), Type: typePTR, TTL: c.LocalTTL, Data: data}, true
		}
	}
	return Record{}, false
}

// address is invalid if the label stands for none.
func (s synthDomain) address(label string) (ip netip.Addr) {
	if !s.indexed {
		separator := ":"
		if s.from.Is4() {
			separator = "."
		}
		ip, _ = netip.ParseAddr(strings.ReplaceAll(label, "-", separator))
		return ip
	}
	n, ok := new(big.Int).SetString(label, 10)
	if ok && isNumber(label) && n.Add(n, bigOf(s.from)).BitLen() <= s.from.BitLen() {
		ip, _ = netip.AddrFromSlice(n.FillBytes(s.from.AsSlice()))
	}
	return ip
}

func (s synthDomain) label(ip netip.Addr) string {
	if s.indexed {
		return new(big.Int).Sub(bigOf(ip), bigOf(s.from)).String()
	}
	label := strings.NewReplacer(".", "-", ":", "-").Replace(ip.String())
	if s.prefix == "" && strings.HasPrefix(label, "-") {
		return "0" + label
	}
	return label
}

func bigOf(ip netip.Addr) *big.Int { return new(big.Int).SetBytes(ip.AsSlice()) }
