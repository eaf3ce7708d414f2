package daemon

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"berth/internal/lookups"
	"berth/internal/problems"
	"berth/internal/text/servicename"
)

// addressChanged names the clients in the table of lookups. DNS is made after the registrator, but before that runs.
func (d *daemon) addressChanged(addr netip.Addr, owner lookups.Container) {
	d.dns.Lookups().SetOwner(addr, owner, time.Now())
}

// lookupCatalog is the whole catalog, whatever the token for DNS may read: a hidden service is no misspelling.
func (d *daemon) lookupCatalog() lookups.Catalog {
	v := d.store.View()
	failovers := sync.OnceValue(v.Failovers)
	return lookups.Catalog{
		Services: func() []string {
			names := slices.AppendSeq(slices.Collect(maps.Keys(v.ServiceTags())), maps.Keys(failovers()))
			slices.Sort(names)
			return names
		},
		Has: func(name string) bool {
			_, isNode := v.Node(name)
			clean := strings.ReplaceAll(name, "_", "-")
			return isNode || len(v.Service(name)) > 0 || len(v.Service(clean)) > 0 || failovers()[clean] != nil ||
				len(v.Named(clean+servicename.AliasSuffix)) > 0 || len(v.Named(clean+".container")) > 0
		},
	}
}

// lookups returns this host's lookups of a service, or with "" all.
func (d *daemon) lookups(service string) lookups.Host {
	host := d.dns.Lookups().Report(d.cfg.Node.Name, service, d.lookupCatalog(), time.Now())
	if d.docker == nil || len(host.Lookups) == 0 {
		return host
	}
	services := map[string][]string{}
	for _, c := range d.docker.Explain("") {
		names := slices.Clone(c.Named)
		for _, p := range c.Ports {
			if p.Service != "" {
				names = append(names, p.Service)
			}
		}
		slices.Sort(names)
		services[c.Name] = slices.Compact(names)
	}
	for i, l := range host.Lookups {
		if l.Container != "" {
			host.Lookups[i].ClientServices = services[l.Container]
		}
	}
	return host
}

func (d *daemon) addMisspelt(r *problems.Report) {
	for _, l := range d.dns.Lookups().Misspelt(d.lookupCatalog(), time.Now()) {
		r.AddMisspelt(d.cfg.Node.Name, l.Container, l.Service, l.Suggestion)
	}
}
