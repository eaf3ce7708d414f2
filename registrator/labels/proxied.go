package labels

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/internal/domains"
	"berth/internal/proxied"
	"berth/internal/text/plain"
	"berth/registrator/internal/proxylabels"
)

// maxProxied is the most names that a container's proxy labels register.
const maxProxied = 64

// Proxied is the instance for a name in proxy labels, as package proxied describes it. It has the host's address, and
// lacks what depends on the proxy: the port, the scheme and the proxy's checks.
type Proxied struct {
	Instance
	Route proxylabels.Route
}

// addProxied adds the names in the container's proxy labels. Those of other domains are not berth's concern.
func (b *builder) addProxied() {
	if !slices.ContainsFunc(b.host.Domains, func(d domains.Domain) bool { return d.ProxyLabels }) || b.ownNamesOnly {
		return
	}
	routes, notes := proxylabels.Read(b.c.Labels, b.c.ProxyEnv)
	for _, note := range notes {
		b.keys.note(note)
	}
	if len(routes) == 0 && proxylabels.Present(b.c.Labels, b.c.ProxyEnv) {
		b.unproxied = cmp.Or(strings.Join(notes, "; "), "its proxy labels are disabled, invalid, or without a plain host name")
	}
	for _, r := range routes {
		if !domains.Proxied(b.host.Domains, r.Host) {
			b.unproxied = strconv.Quote(cut(r.Host, 80)) + " in its proxy labels is not below a domain of `berth domain add -proxy-labels`"
			continue
		}
		p := b.backend(r)
		if reason, _ := b.portExcluded(p); reason == reasonIgnored {
			continue
		}
		if len(b.out.Proxied) == maxProxied {
			b.keys.unusable("only the first " + strconv.Itoa(maxProxied) + " names in proxy labels are registered")
			return
		}
		host, _, noAddress := b.atHost(p)
		if why := cmp.Or(b.hostForbidden(r.Host), b.nameForbidden(serviceName{dns: r.Host}), b.inHosts(r.Host), noAddress); why != "" {
			b.keys.note(cut(r.From, 120) + ": " + cut(r.Host, 80) + ": " + why)
			continue
		}
		in := b.proxiedInstance(r, p)
		in.Definition.Address, r.Networks = host[0].at.IP.String(), b.networkNames()
		r.NeedsProof = domains.NeedsProof(b.host.Domains, r.Host)
		if b.host.ScansStopped {
			r = r.Scanned()
		}
		b.out.Proxied = append(b.out.Proxied, Proxied{in, r})
	}
}

// backend returns the container's port to which the proxy sends the requests of r.
func (b *builder) backend(r proxylabels.Route) Port {
	exposed := slices.DeleteFunc(slices.Clone(b.c.Exposed), func(p Port) bool { return p.Proto != "tcp" })
	if r.Backend == 0 && len(exposed) > 0 {
		return slices.MinFunc(exposed, Port.compare)
	}
	return Port{cmp.Or(r.Backend, 80), "tcp"}
}

// inHosts says that the container has a name by the key HOSTS already, or returns "".
func (b *builder) inHosts(name string) string {
	for _, in := range b.out.Instances {
		if slices.Contains(strings.Fields(in.Definition.Meta[berth.MetaNames]), name+".") {
			return "SERVICE_HOSTS has this name too; remove it there, so that it follows the proxy's health"
		}
	}
	return ""
}

// proxiedInstance returns the instance of r, which is as healthy as the container's port p.
func (b *builder) proxiedInstance(r proxylabels.Route, p Port) Instance {
	meta := b.identity()
	names := append([]string{r.Host + "."}, b.containerNames()...)
	if len(strings.Join(names, " ")) > maxMetaValue {
		names = names[:1]
	}
	meta[berth.MetaNames], meta[proxied.MetaPaths] = strings.Join(names, " "), proxied.EncodePaths(r.Paths)
	in := Instance{port: p, Endpoint: b.ownSocket(p), UseHealth: b.usesHealth(p)}
	in.Definition = berth.ServiceDefinition{ID: b.host.Node + ":" + b.c.Name + ":" + r.Host, Name: r.Host, Meta: meta,
		Address: in.Endpoint.IP.String(), Port: in.Endpoint.Port.Number} // the container's, for the variables in checks
	if id := b.serviceIDOf(p); id != "" {
		alias := &berth.CheckDefinition{ID: "service:" + in.Definition.ID, Name: "Container's service", ServiceID: in.Definition.ID}
		alias.AliasService, in.Definition.Checks = id, []*berth.CheckDefinition{alias}
	} else {
		b.checks(&in, b.variables(&in, &accepted{port: p}))
	}
	return in
}

// serviceIDOf returns the ID under which p is registered, or "".
func (b *builder) serviceIDOf(p Port) string {
	if i := slices.IndexFunc(b.out.Instances, func(in Instance) bool { return in.port == p }); i >= 0 {
		return b.out.Instances[i].Definition.ID
	}
	return ""
}

// reportProxied adds the names to the report. With them, the container needs no port of its own.
func (b *builder) reportProxied() {
	if len(b.out.Proxied) == 0 {
		if b.out.Reason != "" && b.unproxied != "" {
			b.out.Detail = strings.TrimSuffix(b.unproxied+"; "+b.out.Detail, "; ")
		}
		return
	}
	b.out.Reason, b.out.Detail = "", ""
	b.out.Ports = slices.DeleteFunc(b.out.Ports, func(rep berth.PortReport) bool {
		p, _ := ParsePort(rep.Port)
		return slices.Contains(byMistake, rep.Reason) && !b.labelAsksFor(p)
	})
	for _, in := range b.out.Proxied {
		def := in.Definition
		b.out.Named = append(b.out.Named, def.Name)
		b.out.Ports = append(b.out.Ports, berth.PortReport{Port: in.port.String(), ServiceID: def.ID, Service: def.Name,
			Names: strings.Fields(def.Meta[berth.MetaNames]), From: map[string]string{"name": in.Route.From}})
	}
}

// listeners returns the ports at which the container may be its host's proxy, whether or not it is registered.
func (b *builder) listeners() (list []proxylabels.Listener) {
	l := proxylabels.Listener{Container: b.c.Name, ID: ShortID(b.c.ID), Image: cmp.Or(imageName(b.c.Image), imageName(b.c.RepoTag))}
	if b.net.kind() == "host" && l.MayBeProxy() {
		return []proxylabels.Listener{l}
	}
	for _, p := range slices.SortedFunc(maps.Keys(b.net.Ports), Port.compare) {
		bound := slices.DeleteFunc(slices.Clone(b.bindings(p)), func(s Socket) bool { return s.IP.IsLoopback() })
		usable, _ := b.usable(bound)
		if p.Proto != "tcp" || len(usable) == 0 {
			continue
		}
		// Of several addresses, the cluster's comes first.
		at := usable[max(0, slices.IndexFunc(usable, func(s Socket) bool { return s.IP == b.host.IPv4 }))]
		l.Address, l.Port, l.Inner = at.IP.String(), at.Port.Number, p.Number
		if l.MayBeProxy() {
			l.ServiceID, l.Networks = b.serviceIDOf(p), strings.Join(b.networkNames(), " ")
			l.Backend = b.behind(at.String())
			list = append(list, l)
		}
	}
	return list
}

func (b *builder) networkNames() []string {
	return plain.Each(b.net.Networks, func(n Network) string { return n.Name })
}
