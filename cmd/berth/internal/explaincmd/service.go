package explaincmd

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/problems"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
)

// explainService prints the agent's advice for a service, and what this command finds when it connects.
func (m *nameMatch) explainService(service string) explainedService {
	if m.datacenter != "" {
		return m.listInstances(service, "The service is in another datacenter. "+
			"For a URL, run `berth explain` on a host of "+m.datacenter+".")
	}
	r, err := advice(m.e.Ctx, m.e.Agent, service)
	switch {
	case client.HasStatus(err, http.StatusNotFound):
		return m.listInstances(service, "The agent is an older release, and cannot say which address works from here. "+
			"Upgrade it, or see `berth resolve "+plain.Operand(service)+" SRV`.")
	case err != nil:
		return m.listInstances(service, "The agent does not say which address works from here: "+err.Error())
	}
	return m.tryAdvice(service, r)
}

func advice(ctx context.Context, agent *client.Client, service string) (serviceurl.Report, error) {
	return agent.Agent().Reach(ctx, service, "hides", "true")
}

// tryAdvice is explainService for an agent that has given its advice.
func (m *nameMatch) tryAdvice(service string, r serviceurl.Report) explainedService {
	e := m.e
	if len(r.Clients) == 0 {
		m.section()
		field(e, "Service", service)
		fields(e, "Note", r.Notes)
		field(e, "No URL", "It has no instance.")
		return explainedService{Service: service, Report: &r, urlVerdict: urlVerdict{NoURL: "It has no instance."}}
	}
	m.trace.fillWildcard(&r)
	if x, ok := m.explainLeftAlone(service, &r); ok {
		return x
	}
	_, local := e.Agent.LocalPort()
	probes := probeAll(e.Ctx, &r, local)
	x := explainedService{Service: service, Report: &r, Connections: connections(&r, probes)}
	shown, host := r, r.Clients[len(r.Clients)-1]
	v := verdict{urlVerdict: urlVerdict{URL: host.URL, NoURL: host.Why}}
	if local {
		v = judge(e.Ctx, &r, host, probes)
	}
	v.addLinks(e.Ctx, &r, probes, local)
	if t := m.trace; t != nil && t.Service == service && !r.Proxied && host.URL == "https://"+r.Name {
		v.useHostName(e, t.Name, probes, local)
	} else if t != nil && t.Service == service && local {
		v.checkHostName(e, t.Name, &r)
	}
	if v.URL != host.URL || v.warning != "" || len(v.linkFaults) > 0 {
		// If an instance has ended meanwhile, neither the resolver nor the network is at fault.
		var now serviceurl.Report
		var err error
		m.askBriefly(func(ctx context.Context, agent *client.Client) { now, err = advice(ctx, agent, service) })
		if err == nil && now.Healthy < r.Healthy {
			return m.tryAdvice(service, now)
		}
	}
	if local {
		x.urlVerdict = v.urlVerdict
	} else {
		shown.Clients = slices.Clone(r.Clients)
		for i, c := range r.Clients {
			shown.Clients[i].Who = strings.Replace(c.Who, "this host", "the agent's host", 1)
		}
	}
	if r.Shared != "" {
		shown.Notes = append(slices.Clip(r.Notes), r.Shared)
	}
	if e.Width() > 0 {
		shown.Notes = slices.Concat(shown.Notes, v.dropDoubtful(r.URLs))
	}
	if e.Brief() {
		m.printBrief(&shown, probes, v)
	} else {
		m.section()
		printFull(e, &shown, probes, v)
	}
	return x
}

// labelNotDirect stands before the reason why the name in the catalog's domain has no URL, while another name has one.
const labelNotDirect = "Not direct"

// printFull prints the instances, and what each group of clients gets. The last group has the verdict.
func printFull(e *cli.Env, r *serviceurl.Report, probes [][]probe, v verdict) {
	field(e, "Service", r.Name)
	count := fmt.Sprintf("%d, %d healthy", r.Total, r.Healthy)
	if r.Unknown > 0 {
		count += fmt.Sprintf(", %d unknown", r.Unknown)
	}
	field(e, "Instances", count)
	fields(e, "Note", r.Notes)
	printInstances(e, r, probes, nil)
	noURL := "No URL"
	if v.viaProxy {
		noURL = labelNotDirect
	}
	for i, c := range r.Clients {
		printRecords(e, c)
		if i < len(r.Clients)-1 {
			field(e, "URL", c.URL)
			field(e, noURL, c.Why)
		}
	}
	field(e, "Warning", v.warning)
	fields(e, "Warning", v.linkFaults)
	field(e, labelNotDirect, v.notDirect)
	if len(v.urls) > 1 {
		field(e, "All URLs", strings.Join(v.urls, " "))
	}
	field(e, "URL", v.shownURL())
	field(e, "No URL", v.NoURL)
	field(e, "Gateway", r.Clients[len(r.Clients)-1].Gateway)
	field(e, "Works now", v.direct)
}

// listInstances prints the instances as registered, when there is no advice.
func (m *nameMatch) listInstances(service, why string) explainedService {
	m.section()
	rows := [][]string{{"Instance", "Host", "Container", "Health", "Registered at"}}
	for _, x := range m.services[service] {
		at := net.JoinHostPort(cmp.Or(x.Service.Address, x.Node.Address), strconv.Itoa(x.Service.Port))
		container := cmp.Or(x.Service.Meta[berth.MetaContainer], "-")
		if m.e.Width() > 0 {
			container = cmp.Or(x.Service.ContainerName(), container)
		}
		rows = append(rows, []string{x.Service.ID, x.Node.Name, container, x.Status(), at})
	}
	field(m.e, "Service", service)
	m.e.Printf("")
	m.e.Table(rows)
	m.e.Printf("")
	field(m.e, "No advice", why)
	return explainedService{Service: service, NoAdvice: why, Registered: m.services[service]}
}

// printInstances prints a row for each address, and below them the causes of what does not work, unless an outage
// that is already on the screen has them.
func printInstances(e *cli.Env, r *serviceurl.Report, probes [][]probe, outages []problems.Problem) {
	rows := [][]string{{"Instance", "Host", "Health", "Address", "Connection"}}
	var causes notes
	for i, in := range r.Instances {
		if e.Width() > 0 {
			in.Name = cmp.Or(in.ContainerName, in.Name)
		}
		who := in.Name + " on " + in.Node
		said := slices.ContainsFunc(outages, func(p problems.Problem) bool { return accountsFor(p, in) })
		if in.Unhealthy != "" && !said {
			causes.add("not in DNS: "+in.Unhealthy, who)
		}
		for j, route := range in.Routes {
			p := probes[i][j]
			rows = append(rows, []string{in.Name, in.Node, in.Status, route.Address, p.result})
			if betterSaid := p.failed && (said || in.Unhealthy != ""); p.cause != "" && !betterSaid {
				causes.add(p.result+": "+p.cause, who)
			}
		}
	}
	e.Printf("")
	e.Table(rows)
	if more := r.Total - len(r.Instances); more > 0 {
		e.Printf("and %d more, not tried", more)
	}
	causes.print(e)
}

// printRecords prints what DNS gives to a group of clients.
func printRecords(e *cli.Env, c serviceurl.Client) {
	list := func(records []string, more int) string {
		if more > 0 {
			return fmt.Sprintf("%s and %d more", strings.Join(records, ", "), more)
		}
		return cmp.Or(strings.Join(records, ", "), "none")
	}
	addresses := list(c.A, c.MoreA)
	if c.Port != 0 {
		addresses += fmt.Sprintf(" (use port %d)", c.Port)
	}
	e.Printf("")
	e.Paragraph("From ", c.Who)
	field(e, "A records", addresses)
	field(e, "SRV records", list(c.SRV, c.MoreSRV))
	fields(e, "Why", c.Choice)
	fields(e, "Warning", c.Warnings)
}

// verdict is how this host's programs can call a service, after all that the command has tried.
type verdict struct {
	urlVerdict
	untried bool   // no connection has confirmed URL
	failed  bool   // a connection that the agent's URL needs has failed
	warning string // a fault of this host's resolver, unless NoURL has it
	direct  string // without URL, an address that works

	urls       []string // all that work, the best first
	linkFaults []string // why the others do not
	viaProxy   bool     // one of urls is at a proxy, and so the same for all clients
	notDirect  string   // why URL does not have the service's own name
}

func (v verdict) shownURL() string {
	if v.untried {
		return v.URL + " (not tried)"
	}
	return v.URL
}

// judge keeps the agent's URL only if nothing that the command has tried contradicts it.
func judge(ctx context.Context, r *serviceurl.Report, host serviceurl.Client, probes [][]probe) (v verdict) {
	tried, failed := 0, 0
	for i, in := range r.Instances {
		for j, route := range in.Routes {
			p := probes[i][j]
			if p.ok && in.Unhealthy == "" && v.direct == "" && !r.Proxied { // a proxy needs the name
				v.direct = fmt.Sprintf("%s (only %s, and only while it has this address)",
					serviceurl.URL(r.Scheme, route.Address), in.Name)
			}
			if route.ByName && (p.ok || p.failed) {
				tried++
			}
			if route.ByName && p.failed {
				failed++
			}
		}
	}
	if len(host.A) > 0 {
		v.warning = resolverFault(ctx, r.Name, host)
	}
	switch {
	case host.URL == "":
		v.NoURL = host.Why
	case failed > 0:
		v.failed = true
		v.NoURL = fmt.Sprintf("From this host, %s fails at %d of %d instances, for the causes above.",
			host.URL, failed, tried)
	case v.warning != "":
		v.NoURL, v.warning = v.warning+" Then call "+host.URL, ""
	default:
		return verdict{urlVerdict: urlVerdict{URL: host.URL}, untried: tried == 0}
	}
	return v
}
