package explaincmd

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/text/plain"
)

// printContainersBriefly says once for all ports and replicas why containers are not registered, and then what there is to
// remark on the others. besideServices says that tables of instances already have the registered ones.
func printContainersBriefly(e *cli.Env, section func(), containers []located, besideServices bool) {
	var alike [][]located
	var registered []located
	var remarks notes
	for _, r := range containers {
		for _, text := range r.portFaults() {
			remarks.add(text, r.place())
		}
		i := slices.IndexFunc(alike, func(group []located) bool { return group[0].hasFaultOf(r) })
		switch {
		case r.OnPurpose && besideServices:
			remarks.add(cmp.Or(r.Title, r.Reason), r.place())
		case r.Reason != "" && i >= 0:
			alike[i] = append(alike[i], r)
		case r.Reason != "":
			alike = append(alike, []located{r})
		case !besideServices:
			registered = append(registered, r)
		default:
			for _, text := range r.remarks() {
				remarks.add(text, r.place())
			}
		}
	}
	if len(registered) > 0 {
		section()
		explainAll(e, registered)
	}
	for _, group := range alike {
		section()
		printFault(e, group)
	}
	if len(remarks) > 0 {
		section()
	}
	remarks.print(e)
}

// lacks reports whether the container asks for a service that none of its registered ports has, and a port is at fault. If
// that is only one, the container gets its reason.
func (r *located) lacks(service string) bool {
	faulty := slices.DeleteFunc(slices.Clone(r.Ports), func(p berth.PortReport) bool { return p.Reason == "" || p.OnPurpose })
	withPort := func(p berth.PortReport) bool { return p.Service == service+"-"+strings.TrimSuffix(p.Port, "/tcp") }
	if r.Reason != "" || !inventory.AsksFor(r.ContainerReport, service) || slices.ContainsFunc(r.Ports, withPort) {
		return false
	}
	if len(faulty) == 1 {
		r.Reason, r.Advice, r.Detail = faulty[0].Reason, faulty[0].Advice, "port "+faulty[0].Port+"; "+faulty[0].Detail
	}
	return len(faulty) > 0
}

func (r located) hasFaultOf(other located) bool {
	sameAdvice := r.Title == other.Title && r.Remedy == other.Remedy && r.namingLine() == other.namingLine()
	return sameAdvice && r.Reason == other.Reason && slices.Equal(r.hints(), other.hints())
}

// printFault prints the cause that the containers share, and then the remedy.
func printFault(e *cli.Env, group []located) {
	r := group[0]
	field(e, "Container", plain.Some(group, few, located.place))
	field(e, "Not registered", cmp.Or(r.Title, r.Reason))
	field(e, "Detail", r.furtherDetail())
	fields(e, "Hint", r.hints())
	if r.Naming == nil {
		if len(r.Misspelt) > 0 && r.Try == "" {
			r.Remedy += " With Compose, run `docker compose up -d` on that host."
		}
		field(e, "Remedy", r.Remedy)
		field(e, "Try", r.Try)
		return
	}
	naming := r.namingAmongAll(e)
	fields(e, "Add the label", naming.Labels)
	field(e, "Note", naming.Note)
}

func (r located) hints() []string {
	dropped := slices.DeleteFunc(slices.Clone(r.Dropped), func(text string) bool { return slices.Contains(r.Hints, text) })
	return slices.Concat(r.Hints, dropped, r.variables())
}

// remarks are those on a container that is registered.
func (r located) remarks() []string {
	failing := func(p berth.PortReport) bool { return p.Status == berth.StatusCritical }
	if r.Detail == "" || slices.ContainsFunc(r.Ports, failing) { // its check says as much
		return r.hints()
	}
	return append(r.hints(), r.Detail)
}

func (r located) services() (names []string) {
	for _, p := range r.Ports {
		if p.Reason == "" && p.Service != "" && !slices.Contains(names, p.Service) {
			names = append(names, p.Service)
		}
	}
	return names
}

// portFaults has a text for each reason, besides the container's own, for which ports are not registered by mistake.
func (r located) portFaults() []string {
	var faults notes
	try := map[string]string{} // that of the last port
	for _, p := range r.Ports {
		if p.Reason != "" && p.Reason != r.Reason && !p.OnPurpose {
			text := strings.TrimSpace(cmp.Or(p.Title, p.Reason) + ". " + p.Remedy)
			if faults.add(text, p.Port); p.Try != "" {
				try[text] = " Try: " + p.Try
			}
		}
	}
	return plain.Each(faults, func(n note) string {
		return "not registered: " + plain.Some(n.who, few, plain.Line) + ". " + n.text + try[n.text]
	})
}
