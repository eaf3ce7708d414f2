package inventory

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/internal/choice"
	"berth/internal/client"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/serviceurl"
	"berth/internal/text/plain"
)

// Resolve returns the response of the agent's DNS for a name, or for a name below a wildcard.
//
// It has no Decision if the agent is older than 0.7.0, or if the token may not read the whole catalog. Only for those
// cases, and only in this file, do the commands infer where a name leads.
func Resolve(e *cli.Env, name string) (berth.Resolution, error) {
	quiet := e.Agent.Stale()
	quiet.Warn, quiet.Refused = nil, nil
	recordType := "" // an address
	switch {
	case strings.HasSuffix(name, ".in-addr.arpa"), strings.HasSuffix(name, ".ip6.arpa"):
		recordType = "PTR"
	case strings.HasPrefix(name, "_") && strings.Contains(name, "._"):
		recordType = "SRV"
	}
	return quiet.Agent().ExplainName(e.Ctx, proxied.Sample(name), recordType)
}

// WhyLeftAlone says why a host name keeps an address that it has elsewhere, or returns "". r is from Resolve, and entries
// are the instances that have or propose the name.
func WhyLeftAlone(e *cli.Env, r berth.Resolution, name string, entries []*berth.HealthEntry, failovers FailoverList) string {
	if r.LeavesAlone(name) {
		return r.Decision.Detail
	}
	if r.Decision != nil || (len(entries) > 0 && !serviceurl.IsProxied(entries)) {
		return ""
	}
	isForeign := func(a berth.DNSRecord) bool { return a.Type == r.Type && HostAt(entries, a.Data) == "" }
	if slices.ContainsFunc(r.Answers, isForeign) {
		if dc := FailedOver(r, failovers)[name]; dc != "" {
			remote, _ := e.Agent.Stale().In(dc).Health().Service(e.Ctx, name, client.CatalogQuery{})
			if entries = slices.Concat(entries, remote); len(remote) == 0 { // the address may be theirs
				return ""
			}
		}
	}
	switch foreign := slices.ContainsFunc(r.Answers, isForeign); {
	case foreign && slices.ContainsFunc(choice.Claiming(entries), proxied.ServesAPart):
		return proxied.WhyYields(name)
	case foreign, len(r.Answers) == 0 && choice.AllLeftAlone(entries):
		return "the name has an address elsewhere"
	}
	return ""
}

// HostAt returns the node of an instance that has an address, or "".
func HostAt(entries []*berth.HealthEntry, address string) string {
	for _, x := range entries {
		if cmp.Or(x.Service.Address, x.Node.Address) == address {
			return x.Node.Name
		}
	}
	return ""
}

// Matches returns the names and wildcards by which containers may have the host of r, the one that decides first. If DNS
// names none, they are all that it would try: its own token may hide a service.
func Matches(r berth.Resolution, host string) (names []string) {
	switch d := r.Decision; {
	case d == nil, d.Reason == berth.DNSReserved:
	case d.Source == berth.FromHostName && d.Match != "":
		return []string{d.Match}
	case d.LeftAlone != "":
		return []string{d.LeftAlone}
	}
	names = []string{host}
	for _, parent, ok := strings.Cut(host, "."); ok; _, parent, ok = strings.Cut(parent, ".") {
		names = append(names, "*."+parent, parent)
	}
	return names
}

// FailedOver returns the datacenters to which r may have failed over, by the service.
func FailedOver(r berth.Resolution, failovers FailoverList) map[string]string {
	if d := r.Decision; d != nil && d.Service != "" {
		return map[string]string{d.Service: d.Datacenter}
	}
	sites := map[string]string{}
	for _, f := range failovers() {
		if f.FailedOver() {
			sites[f.Service] = f.LeadsTo
		}
	}
	return sites
}

// Hint returns a line on why a name below an added domain, which no instance has, resolves as in r. It is "" with a Decision.
func Hint(e *cli.Env, r berth.Resolution, host string, list []domains.Domain) string {
	if r.Decision != nil || r.Status == "" || !slices.ContainsFunc(list, func(d domains.Domain) bool { return d.Has(host) }) {
		return ""
	}
	if len(r.Answers) == 0 {
		return "If a container had it in the last five minutes, it is not forwarded yet.\n"
	}
	if alias, _ := e.Agent.Agent().Resolve(e.Ctx, "", host, "CNAME"); len(alias.Answers) > 0 {
		target := strings.TrimSuffix(alias.Answers[0].Data, ".")
		return plain.Line("It is a CNAME of "+target+", and leads to "+r.Answers[len(r.Answers)-1].Data) + ".\n"
	}
	return ""
}
