package forward

import (
	"net/netip"
	"strings"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/dropin/dnsmasq"

	"github.com/miekg/dns"
)

// filtered applies dnsmasq's alias, bogus-nxdomain and stop-dns-rebind to an entry that no client
// has seen yet.
func (f *Forwarder) filtered(filter *dnsmasq.Filter, q *wire.Query, e *entry) *entry {
	name := strings.TrimSuffix(wire.NameText(q.Name()), ".")
	blocked := &entry{key: e.key, do: e.do, cd: e.cd, ede: dns.ExtendedErrorCodeBlocked}
	for i, end := range e.ends[:e.an] {
		at := e.ttls[i] - 4
		if t := wire.Get16(e.body, at); t != dns.TypeA && t != dns.TypeAAAA {
			continue
		}
		data := e.body[at+10 : end]
		ip, _ := netip.AddrFromSlice(data)
		if other := filter.Rewrite(ip); other != ip {
			copy(data, other.AsSlice())
			ip, e.ad = other, false
		}
		if filter.Bogus(ip) {
			blocked.rcode = dns.RcodeNameError
			return blocked
		}
		if filter.Rebinds(name, ip) {
			if f.rebindLog.Allow(time.Now(), time.Minute) {
				f.log.Warn("stop-dns-rebind has removed the private addresses of a name; "+
					"if they are right, add its domain to rebind-domain-ok", "name", name)
			}
			return blocked
		}
	}
	return e
}
