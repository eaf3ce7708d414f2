package berth

import (
	"net/netip"
	"strings"
)

// Bridges are the bridge networks of one host's Docker engine. Every engine takes its ranges from the same default
// pools, so a container's address on one host is often another container's on the next. They never change once made.
type Bridges struct {
	Engine string // ID, as in MetaEngine; "": not known
	List   []Bridge
}

// Bridge is one subnet of a bridge network.
type Bridge struct {
	ID, Name string
	Subnet   netip.Prefix
	Range    netip.Prefix // the part of Subnet for this host's containers; hosts may share a subnet and split it
	Gateway  netip.Addr   // the host's own address in it
}

// Is reports whether the bridge is the network whose ID begins with id. Podman 4 gives containers' networks their names
// as IDs.
func (b *Bridge) Is(id string) bool {
	return strings.HasPrefix(b.ID, id) || NetworkTag(b.Name) == NetworkTag(id)
}

// has reports whether one of the bridges is the network whose ID begins with id.
func (b *Bridges) has(id string) bool {
	for i := range b.List {
		if b.List[i].Is(id) {
			return true
		}
	}
	return false
}

// otherEngine reports whether the instance is known to be a container of another engine. Agents may share an engine.
func (b *Bridges) otherEngine(s *ServiceInstance) bool {
	engine := s.Meta[MetaEngine]
	return b.Engine != "" && engine != "" && engine != b.Engine
}

// Claiming returns the bridge in which the address of another host's instance means something else: one of this host's
// containers, or this host. It returns nil if there is none, and for nil Bridges.
func (b *Bridges) Claiming(s *ServiceInstance, address string) *Bridge {
	if b == nil || len(b.List) == 0 || s.Meta[MetaSource] != SourceDocker {
		return nil
	}
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return nil
	}
	for i := range b.List {
		bridge := &b.List[i]
		if ip == bridge.Gateway && b.otherEngine(s) {
			return bridge
		}
		// A host's own address in the range is fine: that host runs in one of this host's containers.
		if bridge.Range.Contains(ip) && b.inForeignNetwork(s, address) {
			return bridge
		}
	}
	return nil
}

// inForeignNetwork reports whether address is the instance's own in a network of another engine. Neither ID tells that
// alone: machines from one image have the same engine ID, and Podman's default network has the same ID everywhere.
func (b *Bridges) inForeignNetwork(s *ServiceInstance, address string) bool {
	if published, ok := s.TaggedAddresses[PublishedTag]; ok && published.Address == address {
		return false
	}
	for tag, own := range s.TaggedAddresses {
		// The other family of a registered address is in the same network.
		if id, ok := strings.CutPrefix(tag, networkTag); ok && (own.Address == address || own.Address == s.Address) {
			return b.otherEngine(s) || !b.has(id)
		}
	}
	return false
}
