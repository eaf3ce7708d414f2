package serviceurl

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

const glibcSorts = "glibc sorts addresses"

// IsSortingNote reports whether a note of a Report is about the balance of requests, and not about whether they arrive.
func IsSortingNote(note string) bool { return strings.HasPrefix(note, glibcSorts) }

// sortingNote warns if glibc on this host undoes the random order of the addresses.
func (s *service) sortingNote(host *view) []string {
	addresses := distinct(host.a, address)
	if len(addresses) < 2 || s.policy.Limit == 1 || s.proxied {
		return nil
	}
	best := slices.Max(distinct(addresses, s.closeness))
	favoured := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool { return s.closeness(a) < best })
	if len(favoured) == len(addresses) {
		return nil
	}
	return []string{fmt.Sprintf(glibcSorts+" by their likeness to this host's own, so its programs, such as "+
		"curl, may send every request to %s. To spread requests, set SERVICE_DNS_LIMIT=1 (meta dns_limit).",
		enumerate(first(favoured, 3)))}
}

// closeness is the length of the prefix that an address shares with this host's address in the same subnet, or 0.
// getaddrinfo puts the longest first (RFC 6724, section 6, rule 9).
func (s *service) closeness(address string) (bits int) {
	ip, _ := netip.ParseAddr(address)
	for _, own := range s.Interfaces {
		for n := own.Bits(); netip.PrefixFrom(own.Addr(), n).Contains(ip); n++ {
			bits = max(bits, n)
		}
	}
	return bits
}
