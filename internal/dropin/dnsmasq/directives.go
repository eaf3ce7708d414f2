package dnsmasq

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"berth/internal/text/spelling"
)

// directive applies one line.
type directive func(*parser, line) error

// directives has every option of dnsmasq except those for DHCP and TFTP that isDHCP knows by their
// prefix. It is filled at first use because conf-file refers to it.
var (
	directives     map[string]directive
	directivesOnce sync.Once
)

func lookupDirective(name string) directive {
	directivesOnce.Do(func() {
		directives = translated()
		for _, name := range strings.Fields(harmless) {
			directives[name] = func(*parser, line) error { return nil }
		}
		for names, why := range ignored {
			for _, name := range strings.Fields(names) {
				directives[name] = func(p *parser, l line) error { return p.ignore(l.name, why) }
			}
		}
		for name, why := range refused {
			directives[name] = func(*parser, line) error { return errors.New(why) }
		}
	})
	return directives[name]
}

func translated() map[string]directive {
	return map[string]directive{
		"conf-file":    (*parser).confFile,
		"conf-dir":     valued((*parser).confDir),
		"servers-file": valued((*parser).serversFile),
		"resolv-file":  (*parser).resolvFile,
		"no-resolv":    flag(func(p *parser) { p.noResolv = true }),
		"addn-hosts":   valued((*parser).hostsFile),
		"hostsdir":     valued((*parser).hostsFile),
		"no-hosts":     flag(func(p *parser) { p.noHosts = true }),

		"port":             valued((*parser).port),
		"listen-address":   valued((*parser).listenAddress),
		"interface":        valued((*parser).listenInterface),
		"except-interface": valued((*parser).exceptInterface),
		"local-service":    (*parser).localService,

		"server":        valued((*parser).server),
		"local":         valued((*parser).server),
		"rev-server":    valued((*parser).revServer),
		"address":       valued((*parser).address),
		"auth-zone":     valued((*parser).authZone),
		"auth-server":   valued((*parser).authServer),
		"domain-needed": flag(func(p *parser) { p.DomainNeeded = true }),
		"bogus-priv":    flag(func(p *parser) { p.BogusPriv = true }),

		"domain":         valued((*parser).domain),
		"domain-suffix":  valued((*parser).domain),
		"expand-hosts":   flag(func(p *parser) { p.data.expandHosts = true }),
		"host-record":    valued((*parser).hostRecord),
		"interface-name": valued((*parser).interfaceName),
		"dynamic-host":   valued((*parser).dynamicHost),
		"synth-domain":   valued((*parser).synthDomain),
		"cname":          valued((*parser).cname),
		"srv-host":       valued((*parser).srvHost),
		"txt-record":     valued((*parser).txtRecord),
		"ptr-record":     valued((*parser).ptrRecord),
		"mx-host":        valued((*parser).mxHost),
		"mx-target":      valued((*parser).setMXTarget),
		"selfmx":         flag(func(p *parser) { p.data.selfMX = true }),
		"localmx":        flag(func(p *parser) { p.data.localMX = true }),
		"caa-record":     valued((*parser).caaRecord),
		"naptr-record":   valued((*parser).naptrRecord),
		"dns-rr":         valued((*parser).dnsRR),
		"local-ttl":      number(maxTTL, func(p *parser, n int) { p.LocalTTL = uint32(n) }),

		"stop-dns-rebind":     flag(func(p *parser) { p.Filter.StopRebind = true }),
		"rebind-localhost-ok": flag(func(p *parser) { p.Filter.localhostOK = true }),
		"rebind-domain-ok":    valued((*parser).rebindDomainOK),
		"bogus-nxdomain":      valued((*parser).bogusNXDomain),
		"alias":               valued((*parser).alias),
		"filter-A":            flag(func(p *parser) { p.filterType(TypeA) }),
		"filter-AAAA":         flag(func(p *parser) { p.filterType(TypeAAAA) }),
		"filter-rr":           valued((*parser).filterRR),

		"strict-order":        flag(func(p *parser) { p.Tuning.StrictOrder = true }),
		"all-servers":         flag(func(p *parser) { p.Tuning.AllServers = true }),
		"no-negcache":         flag(func(p *parser) { p.Tuning.NoNegCache = true }),
		"log-queries":         (*parser).logQueries,
		"use-stale-cache":     (*parser).useStaleCache,
		"cache-size":          number(maxTTL, (*parser).cacheSize),
		"min-cache-ttl":       number(maxTTL, (*parser).minCacheTTL),
		"max-cache-ttl":       number(maxTTL, (*parser).maxCacheTTL),
		"max-ttl":             number(maxTTL, (*parser).maxCacheTTL),
		"min-port":            number(maxUint16, func(p *parser, n int) { p.Tuning.MinPort = n }),
		"max-port":            number(maxUint16, func(p *parser, n int) { p.Tuning.MaxPort = n }),
		"dns-forward-max":     number(maxTTL, func(p *parser, n int) { p.Tuning.ForwardMax = n }),
		"max-tcp-connections": number(maxTTL, func(p *parser, n int) { p.Tuning.MaxTCP = n }),
	}
}

// harmless directives are about dnsmasq's process, ask for what berth always does, or only refine a
// directive that has a message of its own.
const harmless = `
	user group pid-file keep-in-foreground no-daemon log-facility log-async log-debug
	bind-interfaces bind-dynamic no-poll clear-on-reload dns-loop-detect fast-dns-retry
	cache-rr port-limit no-ident strip-mac strip-subnet
	no-dhcp-interface no-dhcpv4-interface no-dhcpv6-interface
	log-dhcp quiet-dhcp quiet-dhcp6 quiet-ra quiet-tftp
	trust-anchor dnssec-check-unsigned dnssec-debug dnssec-no-timecheck dnssec-timestamp
	dnssec-limits auth-ttl auth-soa dumpmask connmark-allowlist`

// ignored directives give one warning each.
var ignored = map[string]string{
	"dnssec": "berth does not validate; forward to a validating resolver on this host, " +
		"such as unbound",
	"proxy-dnssec":                  "the AD bit passes only from upstreams at a loopback address",
	"query-port":                    "each query leaves from a random port; min-port and max-port set a range",
	"filterwin2k":                   "it would drop SRV queries, by which services are found",
	"localise-queries":              "clients get all addresses of a name, and prefer their own network",
	"no-round-robin":                "the order of addresses changes from response to response",
	"ignore-address":                "berth takes the first valid response; bogus-nxdomain removes an address",
	"neg-ttl":                       "negative responses without a SOA are not cached",
	"edns-packet-max":               "berth always advertises 1232 bytes",
	"dumpfile":                      "use tcpdump, or log-queries",
	"test help version":             "it belongs on dnsmasq's command line",
	"do-0x20-encode no-0x20-encode": "names are forwarded in the client's letter case",
	"add-subnet add-mac add-cpe-id umbrella": "berth tells upstreams nothing about the client, " +
		"so their policies for single clients do not apply",
	"ipset nftset conntrack":     "berth does not touch the firewall, so sets and marks stay empty",
	"enable-dbus enable-ubus":    "upstreams come only from files, not over a bus",
	"auth-sec-servers auth-peer": "berth has no zone transfers",
}

// refused directives stop the start, because the agent would be more open without them.
var refused = map[string]string{
	"conf-script": "berth runs no script for its configuration: " +
		"save the output in a file, and name that with conf-file",
	"connmark-allowlist-enable": "berth cannot filter by connection marks, and would answer " +
		"what this blocks: keep dnsmasq for these clients, or remove the line",
}

var (
	dhcpPrefixes = []string{"dhcp-", "tftp-", "pxe-"}
	dhcpNames    = strings.Fields(`enable-tftp enable-ra ra-param bootp-dynamic read-ethers tag-if
		bridge-interface shared-network no-ping script-arp script-on-renewal leasefile-ro leasequery`)
)

func isDHCP(name string) bool {
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
	return slices.Contains(dhcpNames, name) || slices.ContainsFunc(dhcpPrefixes, hasPrefix)
}

func (p *parser) apply(l line) error {
	if isDHCP(l.name) {
		return fmt.Errorf("%s: berth does neither DHCP nor TFTP: move such lines to a file for "+
			"a dnsmasq with port=0, which turns its DNS off, or remove them", l.name)
	}
	d := lookupDirective(l.name)
	if d == nil {
		return unknown(l.name)
	}
	if err := d(p, l); err != nil {
		return fmt.Errorf("%s: %w", l.name, err)
	}
	return nil
}

func (p *parser) ignore(what, why string) error {
	if !p.warned[what] {
		p.warned[what] = true
		p.warn(p.at, "%s is ignored: %s", what, why)
	}
	return nil
}

func unknown(name string) error {
	first, _, spaced := strings.Cut(name, " ")
	hint := ""
	switch {
	case spaced && (lookupDirective(first) != nil || isDHCP(first)):
		hint = ": write = after " + first
	case strings.HasPrefix(name, ";") || strings.HasPrefix(name, "//"):
		hint = ": a comment starts with #"
	case strings.HasPrefix(name, "```"):
		hint = ": remove Markdown's ```"
	default:
		if near := nearest(strings.ToLower(strings.TrimLeft(first, "-"))); near != "" {
			hint = ", did you mean " + near + "?"
		}
	}
	return fmt.Errorf("unknown directive %.60q%s", name, hint)
}

func nearest(name string) (near string) {
	if len(name) > 64 { // no typing error, and slow to compare
		return ""
	}
	best := max(2, len(name)/3) + 1
	for _, known := range slices.Sorted(maps.Keys(directives)) {
		if d := spelling.Distance(name, strings.ToLower(known)); d < best {
			near, best = known, d
		}
	}
	return near
}

// flag is a directive without a value. "no-resolv=false" must not turn it on.
func flag(set func(*parser)) directive {
	return func(p *parser, l line) error {
		if l.hasValue {
			return errors.New("it takes no value: write the name alone, or remove the line")
		}
		set(p)
		return nil
	}
}

func valued(d directive) directive {
	return func(p *parser, l line) error {
		if !l.hasValue {
			return errors.New("= and a value are missing")
		}
		return d(p, l)
	}
}

func number(limit int, set func(*parser, int)) directive {
	return valued(func(p *parser, l line) error {
		n, err := parseNumber(l.value(), limit)
		if err == nil {
			set(p, n)
		}
		return err
	})
}
