package consulsnap

import (
	"fmt"
	"maps"
	"slices"

	"berth"
)

// warnOfQuery reports what a restored query cannot do in berth. A template is kept even if it fails:
// without it, one with a shorter prefix would send its clients to another service.
func (r *reader) warnOfQuery(name string, q *berth.PreparedQuery) {
	s := &q.Service
	if slices.ContainsFunc(s.Failover.Targets, func(t berth.QueryFailoverTarget) bool { return t.Peer != "" }) {
		r.Warnings.add("prepared queries that no longer fail over to peers", name)
	}
	if q.Template.Type == "" {
		return
	}
	texts := slices.Concat([]string{s.Service, s.Near}, s.Tags, s.IgnoreCheckIDs, s.Failover.Datacenters,
		slices.Sorted(maps.Values(s.NodeMeta)), slices.Sorted(maps.Values(s.ServiceMeta)))
	for _, target := range s.Failover.Targets {
		texts = append(texts, target.Datacenter)
	}
	for _, text := range texts {
		if _, err := berth.ExpandTemplate(text, func(string, int) string { return "" }); err != nil {
			r.Warnings.add("prepared query templates that do not work until they are rewritten",
				fmt.Sprintf("%s: %v", name, err))
			return
		}
	}
}
