package resolve

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/dnsproxy/forward"
	"berth/dnsproxy/wire"
	"berth/internal/choice"
	"berth/internal/proxied"
	"berth/internal/text/plain"

	"github.com/miekg/dns"
)

// details has the reasons whose words are the same for all names.
var details = map[berth.DNSReason]string{
	berth.DNSUnavailable:  "the agent cannot read the catalog that has the name",
	berth.DNSNotForwarded: "an option or a rule of dnsmasq keeps this query from the upstreams",
	berth.DNSNoInstance:   "no instance is healthy",
	berth.DNSFailedOver:   "this datacenter has no healthy instance, so the name has failed over",
	berth.DNSReserved:     "a container has had the name or a wildcard above it within five minutes, so it is not forwarded yet",
	berth.DNSProposed:     "no proxy has served the name, but nothing else has an address for it",
	berth.DNSNoUpstream:   "no upstream has responded without an error",
	berth.DNSBlocked:      "berth has removed the upstream's address: see dns_config.stop_rebind, or dnsmasq's filters",
	berth.DNSOtherTypes:   "a static record or dnsmasq has only other types of the name, or names below it",
	berth.DNSOwnAddress:   "berth gives the name its address, so the upstreams' HTTPS and SVCB records do not apply",
	berth.DNSSameAddress:  "the name is not taken, but the address that it has elsewhere is that of an instance",
	berth.DNSHidden:       "another record or service has the name",
	berth.DNSUnproven:     "the name is not taken until the proxy of a healthy host has served it",
}

// Explain says why a query has got a reply. p is its plan after Await.
func (z *Resolver) Explain(set *Settings, q *wire.Query, p Plan, reply *dns.Msg) *berth.Decision {
	f := p.Forwarding()
	if f != nil && reply.Authoritative && f.Fallback != nil && f.Fallback.Count() > 0 { // the upstreams have no such reverse name
		p, f = Plan{f.Fallback, why{source: berth.FromReverse}}, nil
	}
	d := &berth.Decision{Source: p.source, Match: p.match, Service: p.service, Datacenter: p.datacenter, Reason: p.reason(set)}
	if i := slices.IndexFunc(sources, func(s source) bool { return s.name == p.source }); i >= 0 {
		d.Summary = sources[i].summary
	}
	if f != nil {
		d.Reason = f.reason(reply)
	}
	if f = cmp.Or(f, p.forwarded); f != nil {
		d.Upstreams = set.upstreams(f.Rule)
	}
	if p.aliasOf != "" {
		d.Reason = berth.DNSAlias
		d.Detail = "it is a CNAME of " + p.aliasOf + ", but keeps the upstream's address, since no proxy has served it under this name"
	}
	if name := z.passedOver(q, p); name != "" {
		if d.LeftAlone = strings.TrimSuffix(name, "."); d.Reason != berth.DNSReserved {
			d.Reason, d.Detail = z.whyPassedOver(name, p, reply)
		}
	}
	d.Detail = cmp.Or(d.Detail, details[d.Reason])
	return d
}

func (p Plan) reason(set *Settings) berth.DNSReason {
	switch a := p.Response(); {
	case a == nil:
		return ""
	case p.lack == lacksUpstream:
		return berth.DNSNotForwarded
	case p.lack == lacksBinding:
		return berth.DNSOwnAddress
	case a.Rcode == dns.RcodeServerFailure:
		return berth.DNSUnavailable
	case p.isHostName() && p.service == "":
		return berth.DNSReserved
	case a.Empty:
		return berth.DNSNoInstance
	case p.claim == proposed, p.claim == proposedInVain:
		return berth.DNSProposed
	case a.Brief && p.service != "" && p.datacenter != set.dc:
		return berth.DNSFailedOver
	}
	return ""
}

func (f *Forwarding) reason(reply *dns.Msg) berth.DNSReason {
	isBlocked := func(o dns.EDNS0) bool {
		ede, ok := o.(*dns.EDNS0_EDE)
		return ok && ede.InfoCode == dns.ExtendedErrorCodeBlocked
	}
	switch opt := reply.IsEdns0(); {
	case len(reply.Answer) > 0:
	case reply.Rcode == dns.RcodeServerFailure:
		return berth.DNSNoUpstream
	case opt != nil && slices.ContainsFunc(opt.Option, isBlocked):
		return berth.DNSBlocked
	case f.Exists:
		return berth.DNSOtherTypes
	}
	return ""
}

// leadsTo reports whether a reply has the address of an instance.
func leadsTo(reply *dns.Msg, e *berth.HealthEntry) bool {
	return slices.ContainsFunc(reply.Answer, func(rr dns.RR) bool {
		return dns.NumField(rr) == 1 && dns.Field(rr, 1) == cmp.Or(e.Service.Address, e.Node.Address)
	})
}

// passedOver returns the nearest complete name or wildcard of a container that matches q better than what has decided.
func (z *Resolver) passedOver(q *wire.Query, p Plan) string {
	if !z.hasCatalog() {
		return ""
	}
	_, labels := cutSRVService(wire.SplitName(hostOf(q)))
	for name := range nameAndWildcards(labels) {
		bare := strings.TrimSuffix(name, ".")
		inLabels := slices.ContainsFunc(z.everywhere(bare), isProxied)
		decides := bare == p.match && (!inLabels || p.service == bare)
		lessSpecific := strings.Count(bare, ".") < strings.Count(p.match, ".")
		if p.isHostName() && (decides || lessSpecific) {
			break
		}
		if inLabels || len(z.view().Named(name)) > 0 {
			return name
		}
	}
	return ""
}

// everywhere returns the instances of a service here and in its failover datacenters.
func (z *Resolver) everywhere(service string) []*berth.HealthEntry {
	entries := slices.Clone(z.view().Service(service))
	for _, site := range z.failovers.Of(service) {
		entries = append(entries, site.Last().Entries...)
	}
	return entries
}

func (z *Resolver) whyPassedOver(name string, p Plan, reply *dns.Msg) (_ berth.DNSReason, detail string) {
	bare := strings.TrimSuffix(name, ".")
	entries := z.everywhere(bare)
	if slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool { return !proxied.LeftAlone(e.Service.Meta) && leadsTo(reply, e) }) {
		return berth.DNSSameAddress, ""
	}
	hasProof := z.hosts.needsProof(name) && slices.ContainsFunc(entries, isProxied)
	comesFirst := p.source == berth.FromStatic || p.source == berth.FromDnsmasqRecord || (p.isHostName() && p.match == bare)
	if hidden := z.Hidden(name); hidden != "" || comesFirst || !hasProof {
		return berth.DNSHidden, hidden
	}
	if claims := choice.Claiming(entries); len(claims) > 0 && len(matching(claims, proxied.ServesAPart)) == len(claims) {
		return berth.DNSPartialProof, proxied.WhyYields(bare)
	}
	return berth.DNSUnproven, ""
}

// upstreams returns the servers of a forward.Route.Rule.
func (s *Settings) upstreams(rule int) []string {
	servers := s.Routes.Upstreams
	if i := rule - s.site.first; i >= 0 && i < len(s.site.groups) {
		servers = s.site.groups[i]
	} else if i < 0 && rule >= 0 && !slices.Equal(s.Routes.Domains[rule].Servers, []string{"#"}) {
		servers = s.Routes.Domains[rule].Servers
	}
	return plain.Each(servers, func(text string) string {
		e, _ := forward.ParseEndpoint(text) // the configuration is valid
		return e.String()
	})
}
