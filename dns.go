package berth

// Resolution is what an agent's DNS answers to one question.
type Resolution struct {
	Name    string // with the dot at its end
	Type    string // A, SRV ...
	Status  string // NOERROR, NXDOMAIN ...
	Answers []DNSRecord

	Decision *Decision `json:",omitempty"` // only on request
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

// Decision says why an agent's DNS has responded as it did. Summary and Detail are for people.
type Decision struct {
	Source  DNSSource // the first that has claimed the name
	Summary string    // what that source is
	Match   string    `json:",omitempty"` // the domain, host name or wildcard by which it has claimed the name

	Service    string   `json:",omitempty"` // whose instances the response is about
	Datacenter string   `json:",omitempty"` // of those instances
	Upstreams  []string `json:",omitempty"` // to which the name is forwarded

	// LeftAlone is a container's host name or wildcard that matches too, but does not decide.
	LeftAlone string    `json:",omitempty"`
	Reason    DNSReason `json:",omitempty"`
	Detail    string    `json:",omitempty"` // Reason in words
}

// DNSReason says why a response is not simply what its source has for the name.
type DNSReason string

// The values of DNSReason. The last four say why Decision.LeftAlone does not decide.
const (
	DNSUnavailable  DNSReason = "unavailable"
	DNSNotForwarded DNSReason = "not-forwarded"
	DNSNoUpstream   DNSReason = "no-upstream"
	DNSBlocked      DNSReason = "blocked"
	DNSOtherTypes   DNSReason = "other-types"
	DNSOwnAddress   DNSReason = "own-address"
	DNSNoInstance   DNSReason = "no-healthy-instance"
	DNSFailedOver   DNSReason = "failed-over"
	DNSReserved     DNSReason = "reserved"
	DNSProposed     DNSReason = "proposed"
	DNSAlias        DNSReason = "alias"
	DNSSameAddress  DNSReason = "same-address"
	DNSHidden       DNSReason = "hidden"
	DNSPartialProof DNSReason = "partial-proof"
	DNSUnproven     DNSReason = "unproven"
)

// LeavesAlone reports whether a container's host name or wildcard leads elsewhere than to its instances, or would if the
// upstreams responded. It is false without a Decision.
func (r Resolution) LeavesAlone(name string) bool {
	if r.Decision == nil || r.Decision.Reason == DNSSameAddress {
		return false
	}
	return r.Decision.LeftAlone == name && (len(r.Answers) > 0 || r.Status == "SERVFAIL")
}
