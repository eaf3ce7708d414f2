package explaincmd

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"strings"

	"berth"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
	"berth/internal/domains"
	"berth/internal/text/plain"
)

// whyUntraced says why a name with a dot leads to no service, and what to do.
func (m *nameMatch) whyUntraced(arg string) string {
	host := dnsName(arg)
	if ascii := asciiHost(host); ascii != host {
		host, arg = ascii, ascii
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return "It is an address, and this command traces only names: " + seeResolve(arg)
	}
	if strings.HasPrefix(host, "_") || m.inCatalogDomain(host) {
		return "For the names of tags, nodes and prepared queries, this command connects to no instance: " + seeResolve(arg)
	}
	if d := m.askDNS(host).Decision; d != nil && (d.Source == berth.FromStatic || d.Source == berth.FromDnsmasqRecord) {
		return "No container can get this name while that record exists."
	}
	list, listErr := m.e.Agent.Domains().List(m.e.Ctx)
	return "berth has no instance with this name.\n" + inventory.Hint(m.e, m.askDNS(host), host, list) +
		"If it is the gateway's, start the gateway; if that runs, `berth doctor` says what it lacks.\n" +
		hostRemedy(host, list, listErr) + "\nFor a device such as a NAS, see `berth help services register`.\n" + seeResolve(arg)
}

func (m *nameMatch) inCatalogDomain(host string) bool {
	self, _ := m.e.Agent.Agent().Self(m.e.Ctx) // without agent:read, the default is the best that is known
	return isWithin(host, cmp.Or(self.DebugConfig.DNSDomain, "consul")) || isWithin(host, self.DebugConfig.DNSAltDomain)
}

func isWithin(host, domain string) bool { return strings.HasSuffix("."+host, "."+dnsName(domain)) }

// hostRemedy says how a container gets a host name.
func hostRemedy(host string, list []domains.Domain, listErr error) string {
	label := "the label SERVICE_HOSTS=" + host + " beside its SERVICE_NAME"
	switch {
	case client.HasStatus(listErr, http.StatusNotFound): // an older agent
		return "Give a container " + label + ", and list its domain in registrator.allow_hosts."
	case domains.Proxied(list, host):
		return "Start a container that has it in its proxy labels, or has " + label +
			". If one runs, `berth explain CONTAINER` says what it lacks."
	}
	const remedy = "If it is in a container's proxy labels, run `berth domain add -proxy-labels %s`. " +
		"Otherwise give the container %s"
	for _, d := range list {
		if d.Name == host {
			return "Only names below " + host + " can be a container's. The domain itself is forwarded."
		}
		if d.Has(host) && !domains.IsPublicSuffix(d.Name) {
			return fmt.Sprintf(remedy+".", d.Name, label)
		}
	}
	_, domain, _ := strings.Cut(host, ".")
	if !strings.Contains(domain, ".") { // nobody should add com
		return "Only names below an allowed domain count. " + fmt.Sprintf(remedy+".", "DOMAIN", label)
	}
	if domains.IsPublicSuffix(domain) {
		return domains.SuffixAdvice(host, "berth domain add -proxy-labels") + "."
	}
	return fmt.Sprintf(remedy+", after `berth domain add %[1]s` unless that domain is allowed.", plain.Operand(domain), label)
}
