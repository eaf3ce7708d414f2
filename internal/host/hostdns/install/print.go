package install

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"berth/internal/host/hostdns"
	"berth/internal/host/platform"
	"berth/internal/host/resolvconf"
)

// Parts of the format in snippets. NAME stands for each domain.
const (
	bindZone = `    zone "NAME" IN { type forward; forward only; forwarders { %[2]s port %[3]d; }; };
`
	// The trust anchors are comments, so that pasting them cannot stop an older dnsmasq.
	anchorAdvice = `    # With DNSSEC and dnsmasq 2.92 or later (Pi-hole FTL 6.2), uncomment the trust-anchor of each
    # signed public domain. Older versions do not start with such a line.
`
	// Without the local zone, unbound itself denies the names below home.arpa and test.
	unboundExceptions = `        domain-insecure: "NAME"
        local-zone: "NAME" transparent
`
	// A stub zone would not do, since berth forwards the names that no container has.
	unboundZone = `    forward-zone:
        name: "NAME"
        forward-addr: %[2]s@%[3]d
`
	macHeading = `# These commands make macOS ask berth at %[1]s for its domains. To undo that, remove the files.
# Some versions ignore them for 127.0.0.1: see docs/reference/macos.md#run-an-agent
sudo mkdir -p %[4]s
`
	macFile = `printf 'nameserver %[2]s\nport %[3]d\n' | sudo tee %[4]s/NAME
`
	loopAdvice = `
berth forwards the names in your domains that no container has. If its upstream is the
resolver in front, they go in a circle: see docs/domain.md#prevent-a-loop
`
)

// snippets are configurations for other resolvers that forward berth's domain and the user's to it. Scripts read the text,
// so it has no further lines unless the user has domains.
func snippets(at netip.AddrPort, domain string, user []string) string {
	all := append([]string{domain}, user...)
	if !platform.Linux {
		// The domains come from the agent, and the user pastes these lines into a shell.
		all = slices.DeleteFunc(all, func(name string) bool { return !resolvconf.ValidDomain(name) })
		return fmt.Sprintf(macHeading+each(all, macFile), at, at.Addr(), at.Port(), platform.ResolverDir)
	}
	var dnsmasq, private, advice string
	if len(user) > 0 {
		dnsmasq = "    rebind-domain-ok=/" + each(all, "NAME/") + "\n" + anchorAdvice + each(user, "    #trust-anchor=NAME\n")
		private = each(all, "        private-domain: \"NAME\"\n")
		advice = loopAdvice
	}
	return fmt.Sprintf(`Other resolvers in front of berth at %[1]s:

dnsmasq, /etc/dnsmasq.d/berth.conf:
`+each(all, "    server=/NAME/%[2]s#%[3]d\n")+dnsmasq+`  use-stale-cache gives old addresses: remove it, or in Pi-hole set dns.cache.optimizer to -1

BIND, named.conf (it validates: the domain is not in the signed root):
`+each(all, bindZone)+`    options { validate-except { `+each(all, `"NAME"; `)+`}; };

unbound, /etc/unbound/unbound.conf.d/berth.conf:
    server:
        do-not-query-localhost: no
        domain-insecure: "%[4]s"
`+private+each(user, unboundExceptions)+`    stub-zone:
        name: "%[4]s"
        stub-addr: %[2]s@%[3]d
`+each(user, unboundZone)+`
systemd-resolved from version 246, /etc/systemd/resolved.conf.d/berth.conf:
    [Resolve]
    DNS=%[1]s
    Domains=%[5]s`+each(all, " ~NAME")+`
  with DNSSEC on, also /etc/dnssec-trust-anchors.d/berth.negative; it replaces the built-in
  list of private domains, so add those that you use:
`+each(all, "    NAME\n")+`
resolv.conf, when berth answers on port 53:
    nameserver %[2]s
    search %[5]s
    options timeout:2 attempts:2

docker, /etc/docker/daemon.json, with an address that containers reach, and no other server:
    { "dns": ["172.17.0.1"] }
`+advice, at, at.Addr(), at.Port(), domain, hostdns.SearchDomain(domain))
}

// each repeats text for each domain, with that in the place of NAME.
func each(domains []string, text string) (all string) {
	for _, domain := range domains {
		all += strings.ReplaceAll(text, "NAME", domain)
	}
	return all
}
