package resolve

import (
	"slices"
	"strings"

	"berth"
	"berth/dnsproxy/wire"
)

// MeansOwnProject reports whether a container asks for a name of its Compose project, bare or with the search domain.
// Docker forwards such a query while the project's container is not running, and the catalog's service of that name is
// then another application's.
func (z *Resolver) MeansOwnProject(set *Settings, q *wire.Query) bool {
	if z.projectOf == nil || q.Loopback {
		return false
	}
	name := q.Name()
	if zone, at := zoneOf(set.suffixes, name); zone != nil {
		var short bool
		if name, short = cutSearchLabel(name[:at]); !short {
			return false
		}
	} else if q.Labels != 1 && !z.hosts.have(q) {
		return false
	}
	text := strings.TrimSuffix(wire.NameText(name), ".")
	project, byDocker := z.projectOf(q.Src.Addr(), text)
	return project != "" && !(q.Labels == 1 && z.servedByProject(set, text, project, byDocker))
}

// servedByProject reports whether the catalog's name is the project's own as well: one of its containers on this host
// serves it. Other projects' instances are only for a client that has chosen the catalog, such as a proxy that queries
// berth directly: byDocker proves that, since Docker would not have forwarded the query.
func (z *Resolver) servedByProject(set *Settings, name, project string, byDocker bool) bool {
	entries := z.byShortName(name)
	if !byDocker && slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool { return !inProject(e, project) }) {
		return false
	}
	return slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool {
		serves := e.Status() != berth.StatusCritical || slices.ContainsFunc(e.Checks, (*berth.Check).Stopping)
		return serves && strings.EqualFold(e.Service.Node, set.node) && inProject(e, project)
	})
}

// OtherService returns the service to which a short name leads, unless the Compose project has an instance of it.
func (z *Resolver) OtherService(name, project string) string {
	entries := z.byShortName(name)
	own := func(e *berth.HealthEntry) bool { return inProject(e, project) }
	if len(entries) == 0 || slices.ContainsFunc(entries, own) {
		return ""
	}
	return entries[0].Service.Name
}

// byShortName returns the instances of the service with this name, or else of the container.
func (z *Resolver) byShortName(name string) []*berth.HealthEntry {
	v := z.view()
	if v == nil || !v.Synced() {
		return nil
	}
	if entries := v.Service(name); len(entries) > 0 {
		return entries
	}
	name = strings.ReplaceAll(name, "_", "-")
	if entries := serviceOrAlias(v, name); len(entries) > 0 {
		return entries
	}
	return ownPorts(v, named(v, name+".container"), true)
}

func inProject(e *berth.HealthEntry, project string) bool {
	suffix := "." + strings.ReplaceAll(project, "_", "-") + ".project"
	for own := range e.Service.DNSNames() {
		if strings.HasSuffix(own, suffix) {
			return true
		}
	}
	return false
}
