//go:build releases

package releases

import (
	"regexp"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

const (
	prefixedLabels = " _http._tcp.gone.added.example _ldap._tcp.claimed-public.proven.example _http._tcp.gone-none.proven.example"
	prefixedShop   = " _ldap._tcp.shop.added.example _8080._https.shop.added.example"
	prefixedAlias  = " _8080._https.to--shop.added.example"
	staticHosts    = " my-app.service.consul.corp.example printer.lan filehost.lan a.wild.lan a.b.wild.lan own.wild.lan"
)

// ownAddresses has, by configuration, the names for which release 0.6.0 forwards an HTTPS query although berth gives the host
// its address. This file can go once a later release is the last.
var ownAddresses = map[string]string{
	"defaults":  "_dmarc.shop.lan" + prefixedLabels + prefixedShop + prefixedAlias,
	"rules":     "_dmarc.shop.lan" + prefixedLabels + prefixedShop + prefixedAlias + staticHosts,
	"catch-all": "record masqhost",
	"strict":    prefixedLabels + prefixedShop + prefixedAlias,
	"open":      prefixedLabels,
	"no-upstream": "_dmarc.shop.lan _8080._https.pending-public.proven.example _8080._https.path-public.proven.example" +
		prefixedLabels + prefixedShop,
	"no-catalog": "static.lan static.added.example" + staticHosts,
}

// ownNoData matches berth's own NODATA in the form of normalize.
var ownNoData = regexp.MustCompile(`^NOERROR .* qr aa .*\n  answer \[\]\n  authority \["\S+ \d+ IN SOA ns\.consul\. [^"]*"\]\n`)

// agrees reports whether this build has the release's response, or else NODATA for an HTTPS query in ownAddresses.
func (c dnsConfig) agrees(q dnsQuery, release, build string) bool {
	if q.qtype == dns.TypeHTTPS && slices.Contains(strings.Fields(ownAddresses[c.name]), q.name) {
		return ownNoData.MatchString(build)
	}
	return build == release
}
