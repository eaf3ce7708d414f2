package resolve

import (
	"slices"

	"berth"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// NeedsClient reports whether q has to wait until its container is known. p is the plan for the network of its address.
//
// On the default bridge, Docker does not forward queries: musl asks all of its servers at once, and would believe another
// one's NXDOMAIN. So such a client waits only for a service that it could not use otherwise.
func (z *Resolver) NeedsClient(set *Settings, q *wire.Query, p Plan) bool {
	if q.OwnProject {
		return true
	}
	if !set.isDefaultBridge(q.Networks) {
		return p.dependsOnClient()
	}
	asker, entries := berth.Asker{Node: set.node, Networks: q.Networks, Bridges: set.Bridges}, z.byShortName(p.service)
	return len(entries) > 0 && !slices.ContainsFunc(entries, func(e *berth.HealthEntry) bool {
		way := asker.Way(e.Service, q.Type == dns.TypeSRV)
		return !way.Blocked && !way.NoPort && way.Withheld == ""
	})
}

// dependsOnClient reports whether a container's networks or its Compose project can change the plan. They cannot if an
// upstream or a static record has the name.
func (p Plan) dependsOnClient() bool {
	switch p.source {
	case berth.FromCatalog, berth.FromSearchDomain, berth.FromHostName:
		return true
	case berth.FromShortName:
		return p.Forwarding() == nil
	}
	return p.isAlias() || p.service != ""
}

func (set *Settings) isDefaultBridge(network string) bool {
	is := func(b berth.Bridge) bool { return b.ID == network && b.Name == "bridge" }
	return set.Bridges != nil && slices.ContainsFunc(set.Bridges.List, is)
}
