package explaincmd

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/idna"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
)

// hostTrace says where a host name outside the catalog's domain leads.
type hostTrace struct {
	Name      string
	Matches   string   // the name or wildcard that a container has
	Service   string   // whose addresses DNS returns
	Instances []string // those of Service that have the name, healthy or not
	Behind    []string `json:",omitempty"` // the services to which Service passes requests on
	Missing   []string `json:",omitempty"` // what a request still needs

	leadsTo []string // the Instances that are neither drained nor outdone in their proof, or the records that DNS gives instead
}

func (m *nameMatch) newHostTrace(host, matches, service string, entries []*berth.HealthEntry) *hostTrace {
	t := &hostTrace{Name: host, Matches: matches, Service: service, Instances: cli.OrEmpty(plain.Each(entries, inventory.Place))}
	for i, a := range (choice.Rules{}).Assess(entries) {
		if x := entries[i]; a.Verdict != choice.Unproven && !slices.ContainsFunc(x.Checks, choice.IsDrain) {
			t.leadsTo = append(t.leadsTo, inventory.Shown(m.e, x))
		}
	}
	return t
}

// few is how many names a line lists.
const few = 5

func (t *hostTrace) print(e *cli.Env, section func()) {
	if t == nil {
		return
	}
	section()
	field(e, "Name", t.Name)
	if t.Matches != t.Name {
		field(e, "Matches", t.Matches)
	}
	instances := cmp.Or(strings.Join(t.leadsTo[:min(len(t.leadsTo), few)], ", "), "no instance")
	if more := len(t.leadsTo) - few; more > 0 {
		instances += fmt.Sprintf(" and %d more", more)
	}
	if t.Service != t.Matches {
		instances = t.Service + " (" + instances + ")"
	}
	field(e, "Leads to", instances)
	field(e, "Then to", strings.Join(t.Behind, ", "))
	fields(e, "Missing", t.Missing)
}

// claim is an instance that has a name in berth.MetaNames, and the service to which it says that the name leads.
type claim struct {
	instance *berth.ServiceInstance
	service  string
}

// browserNames maps names as browsers do, which also accept underscores, and hyphens in any position.
var browserNames = idna.New(idna.MapForLookup(), idna.StrictDomainName(false), idna.CheckHyphens(false))

// asciiHost returns an international name in its xn-- form, and an invalid one unchanged.
func asciiHost(host string) string {
	if ascii, err := browserNames.ToASCII(host); err == nil {
		return ascii
	}
	return host
}

// traceHost adds the services behind a host name.
func (m *nameMatch) traceHost(host string) {
	host = asciiHost(host)
	if len(host) > 253 {
		return
	}
	names := inventory.Matches(m.askDNS(host), host)
	claims := m.claims(names)
	if i := slices.IndexFunc(names, func(name string) bool { return claims[name+"."] != nil }); i >= 0 {
		m.follow(host, names[i], claims[names[i]+"."])
	}
	for _, name := range names { // a name in proxy labels has no claim here if it is only proposed, or has failed over
		if m.trace != nil || (name == host || serviceurl.IsWildcard(name)) && m.addService(name) {
			return
		}
	}
	m.traceFailover(host, names)
}

// traceFailover adds the service whose instances have a name of SERVICE_HOSTS in the datacenter that it has failed over to.
func (m *nameMatch) traceFailover(host string, names []string) {
	sites := inventory.FailedOver(m.askDNS(host), m.failovers)
	for _, service := range slices.Sorted(maps.Keys(sites)) {
		entries, err := m.e.Agent.Stale().In(sites[service]).Health().Service(m.e.Ctx, service, client.CatalogQuery{})
		m.note(err)
		for _, name := range names {
			own := having(entries, func(s *berth.ServiceInstance) bool { return s.HasDNSName(name + ".") })
			if len(own) > 0 && (name == host || serviceurl.IsWildcard(name)) {
				m.trace = m.newHostTrace(host, name, service, own)
				m.addService(service)
				return
			}
		}
	}
}

// claims returns the claims of the services that have one of the names, by the name with its final dot.
func (m *nameMatch) claims(names []string) map[string][]claim {
	pattern := "(^| )(" + strings.Join(plain.Each(names, regexp.QuoteMeta), "|") + `)\.( |=|$)`
	filter := fmt.Sprintf("ServiceMeta[%q] matches %s", berth.MetaNames, client.Quote(pattern))
	services, err := m.catalog().Services(m.e.Ctx, client.CatalogQuery{Filter: filter})
	m.note(err)
	claims := map[string][]claim{}
	for _, service := range slices.Sorted(maps.Keys(services)) {
		entries, err := m.instances(service)
		m.note(err)
		for _, x := range entries {
			for name, to := range x.Service.DNSNames() {
				claims[name] = append(claims[name], claim{x.Service, to})
			}
		}
	}
	return claims
}

// follow traces a host through the name that it matches. The oldest claim decides.
func (m *nameMatch) follow(host, name string, claims []claim) {
	oldest := slices.MinFunc(claims, func(a, b claim) int { return cmp.Compare(a.instance.CreateIndex, b.instance.CreateIndex) })
	entries, err := m.instances(oldest.service)
	m.note(err)
	if own := having(entries, func(s *berth.ServiceInstance) bool { return s.HasDNSName(name + ".") }); len(own) > 0 {
		entries = own
	}
	left, below := strings.CutSuffix(host, "."+strings.TrimPrefix(name, "*."))
	if below && !serviceurl.IsWildcard(name) {
		if entries = tagged(entries, left); len(entries) == 0 {
			return
		}
	}
	t := m.newHostTrace(host, name, oldest.service, entries)
	m.trace, m.complete = t, true
	r := m.askDNS(host)
	if serviceurl.IsProxied(entries) && len(r.Answers) > 0 && inventory.WhyLeftAlone(m.e, r, name, entries, m.failovers) != "" {
		t.leadsTo = recordsOf(r)
	}
	switch {
	case t.Service == serviceurl.GatewayService && serviceurl.IsWildcard(name) && host != name:
		m.followGateway(left)
	case t.Service != oldest.instance.Name:
		for _, c := range claims {
			if c.service == t.Service && !slices.Contains(t.Behind, c.instance.Name) {
				t.Behind = append(t.Behind, c.instance.Name)
				m.addService(c.instance.Name)
			}
		}
	default:
		m.addService(t.Service)
		return
	}
	if err == nil && !(choice.Rules{OnlyPassing: m.onlyPassing}).AnyHealthy(entries) {
		t.Missing = append(t.Missing, "A healthy instance of "+t.Service+".")
		m.addService(t.Service)
	}
}

// followGateway adds the service that the gateway calls for the part of a name before its domain.
func (m *nameMatch) followGateway(service string) {
	t := m.trace
	if !serviceurl.GatewayRoutes(service) {
		t.Missing = append(t.Missing, "A single label before the domain: the gateway serves only SERVICE"+t.Matches[1:]+".")
		return
	}
	t.Behind = []string{service}
	m.resolveService(service)
	if len(m.explained) == 0 {
		t.Missing = append(t.Missing, fmt.Sprintf("A service %s. Give its container the labels SERVICE_NAME=%[1]s and "+
			"SERVICE_TAGS=%s, and publish its port.", service, serviceurl.GatewayTag))
		return
	}
	// A service that has failed over has no entries here.
	if entries := m.services[m.explained[len(m.explained)-1]]; len(entries) > 0 && len(tagged(entries, serviceurl.GatewayTag)) == 0 {
		t.Missing = append(t.Missing, fmt.Sprintf("The tag %s, without which the gateway does not serve %s. "+
			"Add it to SERVICE_TAGS.", serviceurl.GatewayTag, service))
	}
}

func having(entries []*berth.HealthEntry, keep func(*berth.ServiceInstance) bool) []*berth.HealthEntry {
	return slices.DeleteFunc(slices.Clone(entries), func(x *berth.HealthEntry) bool { return !keep(x.Service) })
}

func tagged(entries []*berth.HealthEntry, tag string) []*berth.HealthEntry {
	return having(entries, func(s *berth.ServiceInstance) bool {
		return slices.ContainsFunc(s.Tags, func(own string) bool { return strings.EqualFold(own, tag) })
	})
}

// fillWildcard puts the traced name in place of the wildcard that it matches, so that it can be tried and copied.
func (t *hostTrace) fillWildcard(r *serviceurl.Report) {
	if t == nil || !serviceurl.IsWildcard(t.Matches) {
		return
	}
	fill := func(text string) string { return strings.Replace(text, t.Matches, t.Name, 1) }
	for i, l := range r.URLs {
		if l.Host == t.Matches {
			r.URLs[i].Host, r.URLs[i].URL = t.Name, fill(l.URL)
		}
	}
	if r.Name == t.Matches {
		r.Name = t.Name
		for i, c := range r.Clients {
			r.Clients[i].URL = fill(c.URL)
		}
	}
}
