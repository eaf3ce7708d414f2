package explaincmd

import (
	"slices"
	"strings"

	"berth/cmd/berth/internal/cli"
	"berth/internal/choice"
	"berth/internal/problems"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
)

// maxBrief is how many services of one name get an entry each on a terminal. More, as of a range of ports, share a table.
const maxBrief = 3

// briefScreen is what the brief form has collected.
type briefScreen struct {
	outages []problems.Problem // with which it has begun
	table   serviceurl.Report  // the instances of services that share a table
	probes  [][]probe
}

// beginBriefly prints the outages that concern the name, as `berth doctor` and the notifications have them.
func (m *nameMatch) beginBriefly() {
	if len(m.explained) == 0 { // their instances stand in for the details of the containers
		for i := range m.containers {
			if r := &m.containers[i]; !r.lacks(m.name) {
				m.addServicesOf(*r)
			}
		}
	}
	for _, p := range m.causes(problems.KindCrash, problems.KindServiceDown, problems.KindServiceDegraded,
		problems.KindHostSilent, problems.KindHostMissing, problems.KindHostCheck, problems.KindDockerUnreachable) {
		if slices.ContainsFunc(m.outages, func(said problems.Problem) bool { return said.Remedy == p.Remedy }) {
			continue // another service of the same container
		}
		m.outages = append(m.outages, p)
		m.section()
		field(m.e, "Problem", p.What)
		field(m.e, "Why", p.Why)
		field(m.e, "Remedy", p.Remedy)
	}
	m.trace.print(m.e, m.section)
}

// endBriefly prints what the outages and the services' entries have left unsaid.
func (m *nameMatch) endBriefly() {
	if len(m.probes) > 0 {
		m.section()
		field(m.e, "Services", strings.Join(m.explained[:maxBrief], ", ")+" and more. Name one for its URL.")
		printInstances(m.e, &m.table, m.probes, m.outages)
	}
	crashed := func(r located) bool {
		return slices.ContainsFunc(m.outages, func(p problems.Problem) bool { return r.Reason != "" && m.isOf(p, r) })
	}
	printContainersBriefly(m.e, m.section, slices.DeleteFunc(slices.Clone(m.containers), crashed), len(m.explained) > 0)
	for _, p := range m.causes(problems.KindMisspeltLabel) {
		if !slices.ContainsFunc(m.containers, func(r located) bool { return m.isOf(p, r) }) { // else its hints have told
			m.section()
			field(m.e, "Warning", p.What+": "+p.Why)
		}
	}
}

// printBrief prints how to call a service, then its instances, then what there is to act on.
func (m *nameMatch) printBrief(r *serviceurl.Report, probes [][]probe, v verdict) {
	if len(m.explained) > maxBrief {
		m.table.Instances, m.probes = append(m.table.Instances, r.Instances...), append(m.probes, probes...)
		return
	}
	m.section()
	e, host := m.e, r.Clients[len(r.Clients)-1]
	said := v.URL == "" && r.Healthy == 0 && len(m.outages) > 0
	refuted := v.URL == "" && v.failed && !said // that verdict follows the connections which have failed
	switch {
	case said:
		field(e, "Service", r.Name)
	case refuted:
		field(e, "A records", strings.Join(host.A, ", "))
	case len(v.urls) > 1:
		field(e, "URL", v.urls[0])
		fields(e, "Also at", v.urls[1:])
	case v.URL != "":
		field(e, "URL", v.shownURL())
	case host.RandomPorts() && host.GatewayURL() != "":
		field(e, "Gateway", host.GatewayURL()) // a warning says why it does not work
	case host.RandomPorts():
		e.Paragraph("", howToCall(r, host))
	default:
		field(e, "No URL", v.NoURL)
		field(e, "Gateway", host.Gateway)
		field(e, "Works now", v.direct)
	}
	printInstances(e, r, probes, m.outages)
	if refuted {
		e.Printf("")
		field(e, "No URL", v.NoURL)
		field(e, "Works now", v.direct)
		field(e, "Remedy", whereToLook(r, probes))
	}
	printRemarks(e, r, v)
}

// whereToLook is the next step if a container of a healthy instance has refused a connection.
func whereToLook(r *serviceurl.Report, probes [][]probe) string {
	for i, in := range r.Instances {
		refused := func(p probe) bool { return p.failed && p.cause == in.Routes[0].Refused }
		if in.ContainerName != "" && in.Unhealthy == "" && !r.Proxied && slices.ContainsFunc(probes[i], refused) {
			return "Read `docker logs " + plain.Operand(in.ContainerName) + "` on " + in.Node + ", to see where the program listens."
		}
	}
	return ""
}

// printRemarks prints the warnings and notes that a user may act on.
func printRemarks(e *cli.Env, r *serviceurl.Report, v verdict) {
	host := r.Clients[len(r.Clients)-1]
	warnings := slices.Clone(v.linkFaults)
	if v.warning != "" {
		warnings = append(warnings, v.warning)
	}
	notes := append(slices.DeleteFunc(slices.Clone(r.Notes), serviceurl.IsSortingNote), host.Choice...)
	if slices.ContainsFunc(r.Instances, func(in serviceurl.Instance) bool { return in.State == choice.Drained }) {
		notes = append(notes, "`berth drain` lists the drains, and `berth drain -end NAME` ends one.")
	}
	if v.notDirect != "" && !host.RandomPorts() {
		notes = append(notes, r.Name+" has no URL; -verbose says why.")
	}
	for _, c := range r.Clients {
		for _, text := range c.Warnings {
			if !slices.Contains(warnings, text) {
				warnings = append(warnings, text)
			}
		}
		if c.URL == "" && host.URL != "" && !v.viaProxy {
			notes = append(notes, "The URL does not work from "+c.Who+"; -verbose says why.")
		}
		if c.URL != "" && host.URL == "" && v.URL == "" && !host.RandomPorts() {
			notes = append(notes, "From "+c.Who+", call "+c.URL)
		}
	}
	if len(warnings) > 0 || len(notes) > 0 {
		e.Printf("")
	}
	fields(e, "Warning", warnings)
	fields(e, "Note", notes)
}

// howToCall is the advice for replicas on random ports that have no URL at a gateway.
func howToCall(r *serviceurl.Report, host serviceurl.Client) string {
	const cause = "Docker chose the host ports, so "
	tagging, hasGateway := strings.CutPrefix(host.Gateway, serviceurl.AdviceTag)
	switch {
	case host.Gateway == "" || r.Scheme == "":
		return cause + "publish a fixed port, or use a proxy or the SRV records of " + r.Name + "."
	case hasGateway:
		return cause + "use the gateway: add the tag" + tagging
	}
	return cause + "publish a fixed port, or use the gateway (docs/proxies.md) or the SRV records of " + r.Name + "."
}
