package explaincmd

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"berth/internal/proxied"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
)

// explainLeftAlone prints where a name in proxy labels leads instead of its instances, and why, if it does.
func (m *nameMatch) explainLeftAlone(service string, r *serviceurl.Report) (_ explainedService, printed bool) {
	if !r.Proxied {
		return explainedService{}, false
	}
	e, entries := m.e, m.services[service]
	state, why := "Left alone", r.Clients[len(r.Clients)-1].Why
	records, status, err := resolveHost(e, r.Name)
	switch {
	case r.LeftAlone && err == nil && len(records) == 0:
		state, why = "No URL", "The name has no address now ("+status+"). If the container that had it has stopped, "+
			"start that: for five minutes, the name does not go back to the upstream."
	case r.LeftAlone:
	case leadsElsewhere(records, r):
		r.LeftAlone, why = true, "The name keeps the address that it has elsewhere. If it works, there is nothing to do."
	default:
		return explainedService{}, false
	}
	ifHealthy := "a static record or another service has the name"
	if slices.ContainsFunc(entries, proxied.ServesAPart) {
		ifHealthy = proxied.WhyYields(service)
	}
	field(e, "Service", service)
	field(e, "Resolves to", strings.Join(records, ", "))
	field(e, state, why)
	fields(e, "Why", plain.Each(r.Instances, func(in serviceurl.Instance) string { return in.Name + ": " + cmp.Or(in.Unhealthy, ifHealthy) }))
	return explainedService{Service: service, Report: r, urlVerdict: urlVerdict{NoURL: why}}, true
}

// leadsElsewhere reports whether DNS has given records, and none has the address of an instance.
func leadsElsewhere(records []string, r *serviceurl.Report) bool {
	for _, in := range r.Instances {
		for _, route := range in.Routes {
			host, _, _ := net.SplitHostPort(route.Address)
			if slices.Contains(records, host) {
				return false
			}
		}
	}
	return len(records) > 0 && len(r.Instances) == r.Total
}
