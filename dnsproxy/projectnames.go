package dnsproxy

import (
	"slices"
	"strings"

	"berth"
	"berth/dnsproxy/wire"
)

// searchPrefix returns the labels that a client had before its resolver appended the search domain. labels are those left
// of the catalog's domain. web.service.short is a service in a datacenter of that name.
func searchPrefix(labels []string) (prefix []string, ok bool) {
	n := len(labels)
	if n < 2 || labels[n-1] != berth.SearchLabel || n > 2 && slices.Contains(reservedLabels, labels[n-2]) {
		return nil, false
	}
	return labels[:n-1], true
}

// meansOwnProject reports whether a container asks for a name of its Compose project, bare or with the search domain.
// Docker forwards such a query while the project's container is not running, and the catalog's service of that name is
// then another application's.
func (s *Server) meansOwnProject(set *settings, q *wire.Query) bool {
	if s.projectOf == nil || q.Loopback {
		return false
	}
	name := q.Name()
	if zone, at := zoneOf(set.suffixes, name); zone != nil {
		const search = string(rune(len(berth.SearchLabel))) + berth.SearchLabel
		if at <= len(search) || string(name[at-len(search):at]) != search {
			return false
		}
		name = name[:at-len(search)]
	} else if q.Labels != 1 && !s.zones.hosts.have(q) {
		return false
	}
	text := strings.TrimSuffix(wire.NameText(name), ".")
	project := s.projectOf(q.Src.Addr(), text)
	return project != "" && !(q.Labels == 1 && s.zones.servedByProject(set, text, project))
}

// servedByProject reports whether the catalog's name is the project's own as well: one of its containers on this host
// serves it. A proxy in the project may query berth directly, and then Docker never sees the name.
func (z *zones) servedByProject(set *settings, name, project string) bool {
	v := z.view()
	if v == nil || !v.Synced() {
		return false
	}
	name, suffix := strings.ReplaceAll(name, "_", "-"), "."+strings.ReplaceAll(project, "_", "-")+".project"
	entries := serviceOrAlias(v, name)
	if len(entries) == 0 {
		entries = named(v, name+".container")
	}
	return slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool {
		if !strings.EqualFold(e.Service.Node, set.node) ||
			e.Status() == berth.StatusCritical && !slices.ContainsFunc(e.Checks, (*berth.Check).Stopping) {
			return false
		}
		for own := range e.Service.DNSNames() {
			if strings.HasSuffix(own, suffix) {
				return true
			}
		}
		return false
	})
}
