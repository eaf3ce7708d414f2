package explaincmd

import (
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/serviceurl"
)

// printBrief prints how to call a service, then its instances, then what there is to act on. A service whose
// healthy instances cannot be called gets all details, unless the cause is only this host's resolver.
func printBrief(e *cli.Env, r *serviceurl.Report, probes [][]probe, v verdict) {
	host := r.Clients[len(r.Clients)-1]
	switch {
	case v.failed, v.URL == "" && host.URL == "" && !host.RandomPorts() && r.Healthy > 0:
		printFull(e, r, probes, v)
		return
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
		field(e, "Works now", v.direct)
	}
	printInstances(e, r, probes)
	warnings := slices.Clone(v.linkFaults)
	if v.warning != "" {
		warnings = append(warnings, v.warning)
	}
	notes := append(slices.DeleteFunc(slices.Clone(r.Notes), serviceurl.IsSortingNote), host.Choice...)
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

// isRegistered reports whether the container has an instance, whose row then says all about its health.
func (r located) isRegistered() bool {
	return r.Reason == "" && r.Detail == "" &&
		slices.ContainsFunc(r.Ports, func(p berth.PortReport) bool { return p.Reason == "" })
}

// remarkOnContainers follows the services, whose tables already have the registered containers. It adds what those lack,
// and the details of containers that need a repair.
func remarkOnContainers(e *cli.Env, containers []located) {
	var remarks notes
	for _, r := range containers {
		switch {
		case r.OnPurpose:
			remarks.add(why(r.Title, r.Reason), r.place())
		case !r.isRegistered():
			e.Printf("")
			explainOne(e, r)
		default:
			for _, text := range slices.Concat(r.Hints, r.Dropped, r.variables()) {
				remarks.add(text, r.place())
			}
			for _, p := range r.Ports {
				if p.Reason != "" && !p.OnPurpose {
					remarks.add(strings.TrimSpace(p.Port+" is not registered. "+why(p.Title, p.Reason)+". "+p.Remedy), r.place())
				}
			}
		}
	}
	if len(remarks) > 0 {
		e.Printf("")
	}
	remarks.print(e)
}
