//go:build releases

package releases

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// labelDomains read proxy labels. Only the first needs proofs.
var labelDomains = []string{"proven.example", "labels.example"}

// labelNames crosses the states of a name in proxy labels with what the upstreams have for it.
func labelNames() (names []string) {
	for _, kind := range slices.Sorted(maps.Keys(labelKinds)) {
		for _, public := range []string{"public", "none", "cname", "fails"} {
			names = append(names, kind+"-"+public+".proven.example")
		}
		names = append(names, kind+"-public.labels.example", kind+"-none.labels.example")
	}
	return append(names, "pending-v6.proven.example", "path-v6.proven.example", "claimed-cname.labels.example")
}

// dnsNames are queried in every configuration. The upstreams deny those with "none", and fail for those with "fails".
func dnsNames() []string {
	// SRV responses have the cached addresses of their targets, so both targets of the drawn CNAME come before it.
	names := strings.Fields("drawn-1.example.net drawn-2.example.net" + catalogNames + singleLabels + searchedNames +
		specialNames + configuredNames + hostNames)
	for _, address := range strings.Fields(reversedAddresses) {
		name, _ := dns.ReverseAddr(address) // the addresses are valid
		names = append(names, strings.TrimSuffix(name, "."))
	}
	for _, name := range labelNames() {
		if strings.HasPrefix(name, "wild") {
			name = "any." + name
		}
		names = append(names, name)
		if strings.Contains(name, "-public.") {
			names = append(names, "to--"+name)
		}
		if strings.HasSuffix(name, "-none.proven.example") {
			names = append(names, "_http._tcp."+name)
		}
	}
	// Agents remember a removed name for only five minutes, and a busy machine needs longer for all names.
	removed := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !ofRemovedNode.MatchString(name) })
	return append(removed, slices.DeleteFunc(names, ofRemovedNode.MatchString)...)
}

// ofRemovedNode matches the names that the node "leaving" has had.
var ofRemovedNode = regexp.MustCompile(`gone|was-away|moved|^b\.wild`)

const catalogNames = `
consul ns.consul service.consul node.consul dc1.consul dc.consul short.consul _tcp.consul shop.project.consul
a.b.c.consul web.connect.consul consul.service.consul
web.service.consul blue.web.service.consul red.web.service.consul none.web.service.consul blue.v2.web.service.consul
a.b.web.service.consul b.web.service.consul _web._tcp.service.consul _web._blue.service.consul _web._udp.service.consul
_web._tcp.consul _blue.service.consul web.service.dc1.consul web.service.dc1.dc.consul www.service.consul
my_app.service.consul warned.service.consul down.service.consul six.service.consul external.service.consul
inward.service.consul either.service.consul mixed.service.consul backed.service.consul large.service.consul
nas.service.consul unknown.service.consul host.service.consul
n1.node.consul n6.node.consul named.node.consul unknown.node.consul
0a000001.addr.consul fd000000000000000000000000000006.addr.consul zz.addr.consul
q1.query.consul _q1._tcp.query.consul q-down.query.consul q-far.query.consul unknown.query.consul
shop-web-1.container.consul shop_web_1.container.consul down-1.container.consul shop-web-1.container.dc2.consul
moved-proven-example.container.consul unknown.container.consul web.shop.project.consul web.shop.project.dc2.consul
web.short.consul blue.web.short.consul down.short.consul unknown.short.consul blue.node.short.consul n1.node.short.consul
web.service.consul.short.consul n1.node.consul.short.consul web.short.consul.short.consul web.service.alt.test.short.consul
my-app.service.consul.short.consul backed.service.consul.short.consul six.service.consul.short.consul
alt.test web.service.alt.test n1.node.alt.test unknown.service.alt.test web.short.alt.test
web.service.dc2.consul blue.web.service.dc2.consul external.service.dc2.consul unknown.service.dc2.consul n1.node.dc2.consul
q1.query.dc2.consul dc2.consul web.service.dc9.consul
away.service.consul far.away.service.consul near.away.service.consul only_far.service.consul away.service.dc1.consul
my-app.service.consul backed.service.consul.test a.closed.consul closed.consul a.routed.consul a.masq.consul
`

const singleLabels = `
. web my_app www n1 n2 shop-web-1 down down-none down-1 warned nas external away wpad unknown none fails printer
filehost record masqhost moved-proven-example lan example
`

const searchedNames = `
web.service.consul.corp.example unknown.service.consul.corp.example web.short.consul.corp.example ui.consul.corp.example
web.service.consul.example.net unknown.service.consul.example.net web.service.alt.test.corp.example
n1.node.consul.corp.example my-app.service.consul.corp.example six.service.consul.corp.example
shop.added.example.corp.example shop.added.example.added.example shop.lan.corp.example gone.test.corp.example
claimed-public.proven.example.proven.example pending-public.proven.example.corp.example
`

const specialNames = `
localhost a.localhost invalid a.invalid a.onion routed.onion local printer.local none.local resolver.arpa _dns.resolver.arpa
a.home.arpa a.internal a.corp.example www.example.net none.example.net fails.example.net a-cname.example.net
rebind.example.net rebind.lan rebind.routed.example
arpa in-addr.arpa 10.in-addr.arpa 0.10.in-addr.arpa x.10.in-addr.arpa 01.0.0.10.in-addr.arpa 8.8.in-addr.arpa d.f.ip6.arpa
`

const reversedAddresses = `
10.0.0.1 10.0.0.98 10.0.0.99 10.1.0.2 10.1.0.4 10.1.1.1 10.1.1.3 fd00::6 fd00::7 10.7.0.1 10.7.0.2 10.7.0.3 10.8.0.1 10.8.1.5
10.9.9.9 10.9.9.98 10.9.9.99 192.168.5.1 172.16.0.1 127.0.0.9 0.0.0.0 ::1 198.18.0.1 198.18.0.99
`

const configuredNames = `
static.lan below.static.lan printer.lan filehost.lan text.lan text-none.lan _ldap._tcp.lan _tcp.lan a.wild.lan a.b.wild.lan
wild.lan own.wild.lan a.own.wild.lan tree.lan a.tree.lan b.tree.lan text.tree.lan a.blocked.example parent-none.example
text.closed.lan alias.lan alias-out.lan alias-none.lan alias-fails.lan alias-host.lan alias-far.lan alias-away.lan
alias-offer.lan alias-query.lan alias-cdn.lan chain.lan circle.lan
routed.lan a.routed.lan b.routed.lan closed.lan a.closed.lan b.closed.lan routed.example a.routed.example
a.open.routed.example a.closed.routed.example a.equal.example a.longer.routed.example a.shorter.example a.own.shorter.example
masq.lan a.masq.lan b.masq.lan record.lan below.record.lan masqhost.lan masqalias.lan masqtext.lan mail.lan _sip._udp.lan
a.server.example a.standard.server.example local.example a.local.example a.null.example a.denied.example
ip-10-8-1-5.synth.lan a.suffix.example xsuffix.example
`

const hostNames = `
shop.lan blue.shop.lan red.shop.lan other.shop.lan _http._tcp.shop.lan _ldap._tcp.shop.lan _dmarc.shop.lan apps.lan
a.apps.lan a.b.apps.lan exact.apps.lan _acme-challenge.apps.lan wpad.lan down.lan external.lan large.lan gone.lan
unknown.lan none.lan a.gate.test gone.test stranded.lan stranded.example.org away.lan only-far.lan only-far.example.org
added.example shop.added.example blue.shop.added.example _http._tcp.shop.added.example _ldap._tcp.shop.added.example
a.apps.added.example none.apps.added.example _acme-challenge.apps.added.example down.added.example gone.added.example
_http._tcp.gone.added.example external.added.example static.added.example a.closed.added.example a.routed.added.example
unread.added.example unknown.added.example none.added.example fails.added.example
to--shop.added.example to--external.added.example to--down.added.example to--static.added.example to--shop.lan
to--unknown.added.example to--to--shop.added.example to--claimed-none.proven.example
was-away.lan away.proven.example offer.proven.example a.wildcard-none.proven.example b.wildcard-public.proven.example
b.wildoffer-none.proven.example _ldap._tcp.claimed-public.proven.example _http._tcp.pending-public.proven.example
a.closed.proven.example a.masq.proven.example a.routed.proven.example moved.proven.example
a.closed.labels.example a.masq.labels.example a.routed.labels.example moved.labels.example
_8080._https.shop.added.example _8080._https.unknown.added.example _8080._https.pending-public.proven.example
_8080._https.path-public.proven.example _8080._https.to--shop.added.example
`
