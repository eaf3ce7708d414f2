package resolve

import (
	"net/netip"

	"berth"
	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

// NeedsClient reports whether q has to wait until its container is known. p is the plan for a client in no network.
//
// On the default bridge, Docker does not forward queries: musl asks all of its servers at once, and would believe another
// one's NXDOMAIN. So such a client waits only for a service that it can use on that bridge and nowhere else.
func (z *Resolver) NeedsClient(set *Settings, q *wire.Query, p Plan) bool {
	bridge := set.defaultBridge(q.Src.Addr())
	if bridge == "" || q.OwnProject {
		return q.OwnProject || p.dependsOnClient()
	}
	inside := berth.Asker{Node: set.node, Networks: bridge, Bridges: set.Bridges}
	outside := berth.Asker{Node: set.node, Networks: "another", Bridges: set.Bridges}
	gains, portKnown := false, q.Type == dns.TypeSRV
	for _, e := range z.byShortName(p.service) {
		way := outside.Way(e.Service, portKnown)
		if !way.NoPort && !way.Blocked && way.Withheld == "" {
			return false
		}
		gains = gains || inside.Way(e.Service, portKnown).Address != way.Address
	}
	return gains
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
