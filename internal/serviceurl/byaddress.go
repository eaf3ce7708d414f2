package serviceurl

import (
	"cmp"
	"net/netip"

	"berth"
	"berth/internal/choice"
)

// ByAddress returns a URL for a device that does not use berth's DNS, such as a phone, or "". It leads to one healthy
// instance of this datacenter. HTTPS and reverse proxies need a name, and a container's own address is rarely routed.
func ByAddress(in Input) string { return newService(in).byAddress() }

func (s *service) byAddress() string {
	if s.scheme != "http" || s.proxied {
		return ""
	}
	for _, e := range s.localCandidates() {
		at, published := e.Service.TaggedAddresses[berth.PublishedTag]
		if !published {
			at = berth.ServiceAddress{Address: cmp.Or(e.Service.Address, e.Node.Address), Port: e.Service.Port}
		}
		ip, _ := netip.ParseAddr(at.Address)
		routed := ip.IsGlobalUnicast() && !isOwnAddress(e.Service, at.Address)
		web := at.Port != 0 && e.Service.Name != GatewayService && s.speaksScheme(e)
		if routed && web && s.assessed[e].Verdict == choice.Chosen {
			return URL(s.scheme, hostPort(at.Address, at.Port))
		}
	}
	return ""
}
