package explaincmd

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
)

// askDNS returns what the agent's DNS does with a name. After an error that is nothing, and the catalog's word stands.
func (m *nameMatch) askDNS(name string) berth.Resolution {
	r, known := m.resolved[name]
	if !known {
		r, _ = inventory.Resolve(m.e, name)
		m.resolved[name] = r
	}
	return r
}

func recordsOf(r berth.Resolution) []string {
	return plain.Each(r.Answers, func(a berth.DNSRecord) string { return a.Data })
}

// shownRecords returns the records at the end of the CNAMEs.
func shownRecords(r berth.Resolution) string {
	r.Answers = slices.DeleteFunc(slices.Clone(r.Answers), func(a berth.DNSRecord) bool { return a.Type != r.Type })
	return cmp.Or(plain.Some(recordsOf(r), few, plain.Line), "nothing ("+r.Status+")")
}

// explainDecision prints where a name without a service leads, and which source has decided that. It prints nothing for the
// mistyped name of a service or container.
func (m *nameMatch) explainDecision(arg string) {
	name := asciiHost(dnsName(arg))
	e, r := m.e, m.askDNS(name)
	d, result := r.Decision, newExplanation(nil, nil)
	isLabel := !strings.Contains(strings.Trim(name, "."), ".")
	isService := d != nil && d.Source == berth.FromCatalog && !strings.Contains(m.name, ".")
	if d == nil || (len(r.Answers) == 0 && (isLabel || isService)) {
		e.Result(result)
		return
	}
	result.DNS = &r
	e.Result(result)
	field(e, "Name", name)
	if len(r.Answers) > 0 && r.Answers[0].Type == "CNAME" {
		field(e, "Alias", "it is a CNAME of "+dnsName(r.Answers[0].Data))
	}
	field(e, "Resolves to", shownRecords(r))
	field(e, "Source", string(d.Source)+" ("+d.Summary+")")
	field(e, "Matches", d.Match)
	if d.Service != "" {
		field(e, "Instances of", d.Service+" in "+d.Datacenter)
	}
	field(e, "Forwarded to", strings.Join(d.Upstreams, ", "))
	field(e, "Why", d.Detail)
}

// noteDecision returns what DNS does with a host name or a service's full name. It says so if another source has that
// name, unless explainLeftAlone has.
func (m *nameMatch) noteDecision(arg string, services []explainedService) *berth.Resolution {
	name := asciiHost(dnsName(arg))
	if _, traced := m.resolved[name]; !traced && !m.serviceOnly {
		return nil
	}
	r := m.askDNS(name)
	if r.Decision == nil {
		return nil
	}
	d := r.Decision
	otherSource := d.Source != berth.FromCatalog && d.Source != berth.FromHostName
	said := slices.ContainsFunc(services, func(x explainedService) bool { return x.Report != nil && x.LeftAlone })
	if otherSource && !said && (d.LeftAlone == "" || d.Reason == berth.DNSHidden) {
		m.e.Errorf("Note: DNS takes %s from the source %s (%s), and returns %s.", plain.Line(name), d.Source, d.Summary, shownRecords(r))
	}
	return &r
}

// explainLeftAlone prints where a name in proxy labels leads instead of its instances, and why, if it does.
func (m *nameMatch) explainLeftAlone(service string, r *serviceurl.Report) (_ explainedService, printed bool) {
	if !r.Proxied {
		return explainedService{}, false
	}
	e, dns := m.e, m.askDNS(r.Name)
	ifHealthy := inventory.WhyLeftAlone(e, dns, service, m.services[service], m.failovers)
	state, why := "Left alone", "The name keeps the address that it has elsewhere. If it works, there is nothing to do."
	if r.LeftAlone {
		why = r.Clients[len(r.Clients)-1].Why
	}
	switch reserved := dns.Decision != nil && dns.Decision.Reason == berth.DNSReserved; {
	case ifHealthy == "" && !reserved && !(r.LeftAlone && dns.Status == ""):
		return explainedService{}, false
	case reserved, dns.Status == "NXDOMAIN":
		state, why = "No URL", "The name has no address now ("+dns.Status+"). If the container that had it has stopped, "+
			"start that: for five minutes, the name does not go back to the upstream."
	}
	r.LeftAlone = true
	m.section()
	field(e, "Service", service)
	field(e, "Resolves to", strings.Join(recordsOf(dns), ", "))
	field(e, state, why)
	fields(e, "Why", plain.Each(r.Instances, func(in serviceurl.Instance) string {
		return in.Name + ": " + cmp.Or(in.Unhealthy, ifHealthy, "the name has an address elsewhere")
	}))
	return explainedService{Service: service, Report: r, urlVerdict: urlVerdict{NoURL: why}}, true
}
