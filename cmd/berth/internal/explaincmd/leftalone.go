package explaincmd

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/proxied"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
)

// explainLeftAlone prints where a name in proxy labels leads instead of its instances, and why, if it does.
func explainLeftAlone(e *cli.Env, service string, r *serviceurl.Report) (_ explainedService, printed bool) {
	if !r.Proxied {
		return explainedService{}, false
	}
	state, why := "Left alone", r.Clients[len(r.Clients)-1].Why
	resolved, err := e.Agent.Agent().Resolve(e.Ctx, "", proxied.Sample(r.Name), "")
	switch {
	case r.LeftAlone && err == nil && len(resolved.Answers) == 0:
		state, why = "No URL", "The name has no address now ("+resolved.Status+"). If the container that had it has stopped, "+
			"start that: for five minutes, the name does not go back to the upstream."
	case r.LeftAlone:
	case leadsElsewhere(resolved, r):
		r.LeftAlone, why = true, "The name keeps the address that it has elsewhere. If it works, there is nothing to do."
	default:
		return explainedService{}, false
	}
	ifHealthy := "a static record or another service has the name"
	if serviceurl.IsWildcard(service) {
		ifHealthy = proxied.WhyWildcardYields(service)
	}
	field(e, "Service", service)
	field(e, "Resolves to", strings.Join(plain.Each(resolved.Answers, func(a berth.DNSRecord) string { return a.Data }), ", "))
	field(e, state, why)
	fields(e, "Why", plain.Each(r.Instances, func(in serviceurl.Instance) string { return in.Name + ": " + cmp.Or(in.Unhealthy, ifHealthy) }))
	return explainedService{Service: service, Report: r, urlVerdict: urlVerdict{NoURL: why}}, true
}

// leadsElsewhere reports whether DNS has given records, and none has the address of an instance.
func leadsElsewhere(resolved berth.Resolution, r *serviceurl.Report) bool {
	for _, in := range r.Instances {
		for _, route := range in.Routes {
			host, _, _ := net.SplitHostPort(route.Address)
			if slices.ContainsFunc(resolved.Answers, func(a berth.DNSRecord) bool { return a.Data == host }) {
				return false
			}
		}
	}
	return len(resolved.Answers) > 0 && len(r.Instances) == r.Total
}
