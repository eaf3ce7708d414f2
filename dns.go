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
