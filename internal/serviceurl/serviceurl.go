// Package serviceurl works out how the programs and containers of one host can call a service: which addresses DNS gives
// them, which URL works, or why none can. `berth explain` and the web UI both show its Report.
//
// Who gets which address is decided by berth.Asker.Way and package choice, as in DNS. The package adds what DNS cannot
// say: an A record has no port, so a name works only with a port that the service has at each of its addresses.
package serviceurl

import (
	"cmp"
	"net/netip"
	"slices"

	"berth"
	"berth/internal/choice"
)

// Limits of a report, which is for people.
const (
	maxInstances = 64
	maxRecords   = 8 // of one type, for one client
	maxNetworks  = 8
)

// Input is what the agent knows about a service and about its own host.
type Input struct {
	Name string // of the service in DNS, such as web.service.consul
	Node string // the agent's
	choice.Situation
	// Interfaces are the addresses of the host, with the lengths of their subnets.
	Interfaces []netip.Prefix
	// Bridges are the subnets of the host's Docker networks; nil if they are not known.
	Bridges []berth.Bridge

	// Way is berth.Asker.Way for a client on this host that is in these Docker networks.
	Way func(networks string, s *berth.ServiceInstance, portKnown bool) berth.Way
	// OnNode returns the instances of all services on a node. It is called only if the service lacks a port there.
	OnNode func(node string) []*berth.ServiceInstance
	// SRV is the response of the agent's DNS to a query for Name; nil if it is not known.
	SRV *berth.Resolution
	// Address is its response and decision for a name in proxy labels; nil if they are not known.
	Address *berth.Resolution
	// Projects are this host's Compose projects that have the service's short name as one of their own.
	Projects []string
	// Proxies finds the gateway and other reverse proxies; nil if there are none.
	Proxies *Proxies
	// Partial reports that ACLs have removed instances from Entries.
	Partial bool
	// Datacenter is that of Entries, if it is not the agent's.
	Datacenter string
	// Agent is set if the report shall have snippets.
	Agent *Agent
}

// Report says who can call a service, and how.
type Report struct {
	Options
	Name      string     // always the full name: in a Compose project, a short name may be the project's own service
	Scheme    string     `json:",omitempty"` // http or https; "" if nothing suggests HTTP
	Proxied   bool       `json:",omitempty"` // Name is a host name in proxy labels, and the addresses are the proxies'
	LeftAlone bool       `json:",omitempty"` // that name keeps the address that it has elsewhere
	Total     int        // instances
	Healthy   int        // instances whose checks allow them into DNS
	Unknown   int        `json:",omitempty"` // instances that were healthy when their datacenter could last be read
	Instances []Instance // at most 64, those of this host first
	Clients   []Client   // the last one includes this host's own programs; none if there is no instance
	URLs      []Link     `json:",omitempty"` // the best first
	ByAddress string     `json:",omitempty"` // see the function of that name
	Shared    string     `json:",omitempty"` // see SharedName
	Notes     []string   `json:",omitempty"`
	Snippets  []Snippet  `json:",omitempty"`
}

// Options are the choice.Rules that a command needs to say what a change would do.
type Options struct {
	OnlyPassing bool     `json:",omitempty"`
	LastKnown   bool     `json:",omitempty"`
	FailedHosts []string `json:",omitempty"` // the instances' hosts that do not respond to the agent
}

// Options returns those of the report.
func (in Input) Options() Options {
	o := Options{OnlyPassing: in.Rules.OnlyPassing, LastKnown: in.Rules.LastKnown}
	for _, node := range distinct(in.Entries, func(e *berth.HealthEntry) string { return e.Node.Name }) {
		if in.Rules.Failed.Has(node) || in.Rules.Suspect.Has(node) {
			o.FailedHosts = append(o.FailedHosts, node)
		}
	}
	return o
}

// Client is a group of clients that get the same DNS responses. Either URL or Why is set.
type Client struct {
	Who      string   // completes "From ..."
	A        []string // addresses in A or AAAA records
	MoreA    int      `json:",omitempty"` // how many are not listed
	Port     int      `json:",omitempty"` // the port that works at all of A
	SRV      []string // host:port
	MoreSRV  int      `json:",omitempty"`
	URL      string   `json:",omitempty"` // name:port for what is not HTTP
	Why      string   `json:",omitempty"` // why no URL with the name works, and the remedy
	Gateway  string   `json:",omitempty"` // if the ports are why: the URL at the gateway, or how to get one
	Warnings []string `json:",omitempty"`
	Choice   []string `json:",omitempty"` // why DNS returns these instances and not others
}

// Explain returns the report for a service.
func Explain(in Input) Report {
	s := newService(in)
	r := Report{
		Name: s.Name, Scheme: s.scheme, Proxied: s.proxied, Total: len(s.all), Healthy: s.Rules.CountHealthy(s.all),
		Instances: []Instance{}, Clients: []Client{}, Notes: s.failoverNote(), Options: in.Options(),
	}
	if s.lastKnown() {
		r.Healthy, r.Unknown = 0, r.Healthy
	}
	if in.Partial {
		r.Notes = append(r.Notes, "ACLs hide some instances from this token. DNS may return them too.")
	}
	if len(s.all) == 0 {
		return r
	}
	if len(s.candidates) == 0 && !s.leftAlone() && !in.Partial && in.SRV != nil && len(in.SRV.Answers) > 0 {
		r.Notes = append(r.Notes, "DNS still returns the last healthy instances (dns_config.empty_service).")
	}
	r.Notes, r.LeftAlone = slices.Concat(r.Notes, s.projectNote(), s.proofNote()), s.leftAlone()
	host := s.viewFrom("")
	r.Notes = append(r.Notes, s.sortingNote(host)...)
	r.Clients, r.URLs, r.ByAddress = s.clients(host), URLs(in), s.byAddress()
	r.Notes, r.Shared = append(r.Notes, s.gatewayNote(r.Clients[len(r.Clients)-1])...), SharedName(s.all)
	if in.Agent != nil {
		r.Snippets = s.snippets(host, r.Clients[len(r.Clients)-1], r.URLs)
	}
	for _, e := range s.all[:min(len(s.all), maxInstances)] {
		r.Instances = append(r.Instances, s.instance(e, host, r.Clients[len(r.Clients)-1]))
	}
	return r
}

// service is an Input with what follows from it for all clients.
type service struct {
	Input
	site       *choice.Standby      // nil unless the service has failed over
	all        []*berth.HealthEntry // of this datacenter and of site
	candidates []*berth.HealthEntry // those that some client may get
	policy     choice.Policy
	scheme     string
	proxied    bool // Name is a host name in proxy labels
	assessed   map[*berth.HealthEntry]choice.Assessment
}

func newService(in Input) *service {
	s := &service{Input: in, site: in.Site(), all: slices.Clone(in.Entries)}
	if in.Datacenter != "" {
		s.all = abroad(&choice.Standby{Datacenter: in.Datacenter, Entries: in.Entries})
	}
	remote := func(e *berth.HealthEntry) int {
		if e.Node.Name == in.Node {
			return 0
		}
		return 1
	}
	slices.SortFunc(s.all, func(a, b *berth.HealthEntry) int {
		return cmp.Or(remote(a)-remote(b), cmp.Compare(a.Node.Name, b.Node.Name),
			cmp.Compare(a.Service.ID, b.Service.ID))
	})
	serving := s.all
	s.assessed = map[*berth.HealthEntry]choice.Assessment{}
	for i, a := range s.Rules.Assess(s.all) {
		s.assessed[s.all[i]] = a.Beside(s.site).Yielding(s.Yields)
	}
	if s.site != nil {
		serving = abroad(s.site)
		for i, a := range s.Rules.Assess(serving) {
			s.assessed[serving[i]] = a.Yielding(s.Yields)
		}
		s.all = slices.Concat(serving, s.all)
	}
	s.scheme, s.policy = scheme(s.all), choice.PolicyOf(serving...)
	if IsProxied(serving) {
		s.useHostName(serving)
	}
	for _, e := range serving {
		if v := s.assessed[e].Verdict; v != choice.NotHealthy && !v.Unrouted() {
			s.candidates = append(s.candidates, e)
		}
	}
	return s
}

// lastKnown reports whether the service has failed over to a datacenter that cannot be read. All instances that look
// healthy are then that datacenter's, as last seen.
func (s *service) lastKnown() bool { return s.site != nil && !s.site.Reachable }

// every reports whether the assessments of all instances match.
func (s *service) every(match func(choice.Assessment) bool) bool {
	return !slices.ContainsFunc(s.all, func(e *berth.HealthEntry) bool { return !match(s.assessed[e]) })
}
