package berth

// Resolution is what an agent's DNS answers to one question.
type Resolution struct {
	Name    string // with the dot at its end
	Type    string // A, SRV ...
	Status  string // NOERROR, NXDOMAIN ...
	Answers []DNSRecord
}

// DNSRecord is one record of an answer.
type DNSRecord struct {
	Name string
	Type string
	TTL  uint32
	Data string
}

// SearchLabel, in front of the catalog's domain, is the search domain of hosts and their containers: web.short.consul is
// web.service.consul. It lets an agent tell a short name, which a Compose project may define itself, from a full one.
const SearchLabel = "short"

// DNSSource names one of the sources of DNS. docs/reference/dns.md has their order.
type DNSSource string

// The values of DNSSource.
const (
	FromSearchDomain   DNSSource = "search-domain"
	FromStatic         DNSSource = "static"
	FromDnsmasqRecord  DNSSource = "dnsmasq-record"
	FromLoop           DNSSource = "loop"
	FromReverse        DNSSource = "reverse"
	FromCatalog        DNSSource = "catalog"
	FromHostName       DNSSource = "host-name"
	FromDnsmasqRule    DNSSource = "dnsmasq-rule"
	FromDomainRule     DNSSource = "domain-rule"
	FromLinkName       DNSSource = "link-name"
	FromSpecial        DNSSource = "special"
	FromShortName      DNSSource = "short-name"
	FromPrivateReverse DNSSource = "private-reverse"
	FromSiteDomain     DNSSource = "site-domain"
	FromUpstream       DNSSource = "upstream"
)
