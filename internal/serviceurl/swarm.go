package serviceurl

import (
	"slices"
	"strings"

	"berth"
)

// Metadata in which the registrator records what other hosts cannot tell from an instance's addresses.
const (
	// MetaIngress is "true" if Swarm's routing mesh publishes the port.
	MetaIngress = berth.MetaPrefix + "ingress"
	// MetaOverlays has the keys in TaggedAddresses of the container's overlay networks, separated by blanks.
	MetaOverlays = berth.MetaPrefix + "overlays"
)

// viaMesh reports whether the address is a port of the routing mesh.
func (t target) viaMesh() bool { return t.entry.Service.Meta[MetaIngress] != "" && !t.ownAddress() }

// isOverlay reports whether the instance's network with this ID spans hosts.
func isOverlay(s *berth.ServiceInstance, id string) bool {
	tag := berth.NetworkTag(id)
	registered, ok := s.TaggedAddresses[berth.OverlayTag]
	return ok && registered.Address == s.TaggedAddresses[tag].Address ||
		slices.Contains(strings.Fields(s.Meta[MetaOverlays]), tag)
}
