package forward

import (
	"net/netip"

	"berth/dnsproxy/wire"
	"berth/internal/netaddr"

	"github.com/miekg/dns"
)

// rebindMode is the filter for the answers of a rule. Outsiders cannot create the site's names, so
// those are filtered only if the operator chose the strict mode.
func (r *routes) rebindMode(rule int) string {
	if rule < 0 || rule >= len(r.domains) && r.cfg.StopRebind == RebindPrivate {
		return r.cfg.StopRebind
	}
	return RebindOff
}

// rebinds tells whether the answer has an address that public names must not have. A web page under such a name
// could reach whatever listens at the address.
func (e *entry) rebinds(mode string) bool {
	if mode == RebindOff {
		return false
	}
	for i, end := range e.ends[:e.an] {
		at := e.ttls[i] - 4
		if t := wire.Get16(e.body, at); t != dns.TypeA && t != dns.TypeAAAA {
			continue
		}
		ip, _ := netip.AddrFromSlice(e.body[at+10 : end])
		for _, ip := range []netip.Addr{ip, netaddr.Embedded(ip)} {
			if thisHost(ip) || mode == RebindPrivate && ip.IsPrivate() {
				return true
			}
		}
	}
	return false
}

// thisHost tells whether an address leads to this host or its link; the unspecified address does.
func thisHost(ip netip.Addr) bool {
	return ip.IsLoopback() || ip.IsLinkLocalUnicast() || ip.IsValid() && ip.IsUnspecified()
}
