package serviceurl

import (
	"fmt"
	"net/netip"
	"slices"

	"berth"
)

// familyWarning names the view's Docker networks that have no IPv6, if an instance has no other address for them.
func (s *service) familyWarning(v *view) []string {
	unreached := where(v.a, target.onlyIPv6)
	if v.networks == "" || len(unreached) == 0 {
		return nil
	}
	var names []string
	local := s.localNetworks()
	for _, b := range s.Bridges {
		hasIPv6 := slices.ContainsFunc(s.Bridges, func(o berth.Bridge) bool { return o.ID == b.ID && o.Subnet.Addr().Is6() })
		if !hasIPv6 && viewOf(b, local) == v.networks && !slices.Contains(names, b.Name) {
			names = append(names, b.Name)
		}
	}
	if names == nil {
		return nil
	}
	slices.Sort(names)
	return []string{fmt.Sprintf("DNS has only an IPv6 address for %s. Containers cannot reach it from these Docker networks, "+
		"which have no IPv6: %s. See docs/reference/init.md#hosts-without-ipv4.", s.names(entries(unreached)), enumerate(first(names, maxNetworks)))}
}

// viewOf returns the networks of the view that a bridge's containers have.
func viewOf(b berth.Bridge, local map[string][]*berth.HealthEntry) string {
	for id := range local {
		if b.Is(id) {
			return id
		}
	}
	return otherNetwork
}

// onlyIPv6 reports whether DNS has an AAAA record for t, and no A record.
func (t target) onlyIPv6() bool {
	second := t.entry.Service.TaggedAddresses["lan_ipv4"].Address
	if t.entry.Service.Address == "" {
		second = t.entry.Node.TaggedAddresses["lan_ipv4"]
	}
	ip, _ := netip.ParseAddr(t.Address) // a host name may have both families
	return ip.Unmap().Is6() && second == "" && !t.Shared
}
