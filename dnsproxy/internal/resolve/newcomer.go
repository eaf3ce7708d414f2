package resolve

import (
	"net/netip"
	"slices"

	"berth"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// NeedsClient reports whether q has to wait until its container is known. p is the plan for a client in no network.
//
// On the default bridge, Docker does not forward queries: musl asks all of its servers at once, and would believe another
// one's NXDOMAIN. So such a client waits only for an instance on that bridge whose other address is of no use.
func (z *Resolver) NeedsClient(set *Settings, q *wire.Query, p Plan) bool {
	bridge := set.defaultBridge(q.Src.Addr())
	if bridge == "" || q.OwnProject {
		return q.OwnProject || p.dependsOnClient()
	}
	return slices.ContainsFunc(z.byShortName(p.service), func(e *berth.HealthEntry) bool {
		wayFrom := func(network string) berth.Way {
			return berth.Asker{Node: set.node, Networks: network, Bridges: set.Bridges}.Way(e.Service, q.Type == dns.TypeSRV)
		}
		inside, outside := wayFrom(bridge), wayFrom("another")
		return inside.Address != outside.Address && (outside.NoPort || outside.Blocked)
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

// defaultBridge returns the ID of the engine's default network if the client is in it, or else "".
func (set *Settings) defaultBridge(client netip.Addr) string {
	if set.Bridges != nil {
		for _, b := range set.Bridges.List {
			if b.Name == "bridge" && b.Range.Contains(client.Unmap()) {
				return b.ID
			}
		}
	}
	return ""
}
