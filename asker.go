package berth

import (
	"net/netip"
	"slices"
	"strings"
)

// Asker is a client that wants to reach instances.
type Asker struct {
	Node string // the host on which the client runs, or that it asks
	// Networks are the IDs of the Docker networks of the client's container, separated by blanks; "": the client is in
	// none. An agent without an engine gives the subnet of a network that it shares with the client.
	Networks string
	OnHost   bool // the client is a program of the host Node itself, not a container or another machine

	Bridges *Bridges // of the client's host; nil: not known
}

// PublishedTag is the key in TaggedAddresses of the host's address and port, when the instance is registered with the
// container's own address.
const PublishedTag = "published"

// OverlayTag is the key in TaggedAddresses that repeats the registered address if that is in an overlay network, which
// only the network's own containers reach.
const OverlayTag = "overlay"

// HostTag is the key in TaggedAddresses of the container's address on a bridge, when the instance is registered with
// one in a macvlan or ipvlan network. Linux keeps a host from reaching its own containers there.
const HostTag = "host"

const networkTag = "network-"

// NetworkTag is the key in TaggedAddresses of the container's own address in a Docker network.
func NetworkTag(id string) string { return networkTag + id[:min(len(id), 12)] }

// Way is how an asker reaches an instance.
type Way struct {
	ServiceAddress
	Shared  bool // in a Docker network that both are in
	Blocked bool // not at all: Docker keeps the networks of the two apart
	NoPort  bool // the address alone is of no use, because clients cannot know the port that Docker has chosen

	Withheld Withheld // why the asker must not get the address, even if there is no other; "": it may
}

// Withheld is a reason not to give an instance's address to a client. It completes "The address ...".
type Withheld string

// The reasons of Way.Withheld.
const (
	WithheldOverlay   Withheld = "is in an overlay network that the client is not in"
	WithheldAmbiguous Withheld = "is in another host's Docker network, and a network of this host has the same range"
)

// Way returns how the asker reaches an instance: in a network that both are in, else at its HostTag, else at the
// published port, else as registered. portKnown says that the asker uses Way.Port, as with SRV records. Otherwise the
// asker uses the port on which the program in the container listens, or the registered one if this was published under a
// number of the user's choice.
func (a Asker) Way(s *ServiceInstance, portKnown bool) Way {
	w := Way{ServiceAddress: ServiceAddress{Address: s.Address, Port: s.Port}}
	internal, port, shared := false, s.Port, ""
	for tag, own := range s.TaggedAddresses {
		id, ok := strings.CutPrefix(tag, networkTag)
		if !ok {
			continue
		}
		if a.in(id) && !a.onlySameID(s, id) && (shared == "" || tag < shared) {
			shared = tag
		}
		internal, port = internal || own.Address == s.Address, own.Port
	}
	if shared != "" { // of several networks always the same one, so that clients do not see a change where there is none
		return Way{ServiceAddress: s.TaggedAddresses[shared], Shared: true}
	}
	if own, ok := s.TaggedAddresses[HostTag]; ok && internal && a.OnHost && strings.EqualFold(a.Node, s.Node) {
		return Way{ServiceAddress: own}
	}
	if published, ok := s.TaggedAddresses[PublishedTag]; ok && (portKnown || published.Port == port) {
		w.ServiceAddress, w.Withheld = published, a.Withholds(s, published.Address)
		return w
	}
	w.Withheld = a.Withholds(s, s.Address)
	w.Blocked = internal && a.Networks != "" && a.Node == s.Node
	w.NoPort = !portKnown && s.Port != port
	return w
}

// Withholds says why the asker must not get an address of an instance with which it shares no network; "": it may.
func (a Asker) Withholds(s *ServiceInstance, address string) Withheld {
	if overlay, ok := s.TaggedAddresses[OverlayTag]; ok && overlay.Address == address && !a.onLink(address) {
		return WithheldOverlay
	}
	if a.Bridges.Claiming(s, address) != nil && !strings.EqualFold(a.Node, s.Node) {
		return WithheldAmbiguous
	}
	return ""
}

// onLink reports whether one of the asker's networks is given by a subnet that has the address.
func (a Asker) onLink(address string) bool {
	ip, _ := netip.ParseAddr(address)
	for network := range strings.FieldsSeq(a.Networks) {
		if subnet, err := netip.ParsePrefix(network); err == nil && subnet.Contains(ip) {
			return true
		}
	}
	return false
}

// onlySameID reports whether the instance's network is another one than the asker's bridge with that ID.
func (a Asker) onlySameID(s *ServiceInstance, id string) bool {
	return a.Bridges != nil && a.Bridges.otherEngine(s) && a.Bridges.has(id) && !strings.EqualFold(a.Node, s.Node)
}

// Reachable leaves out what is withheld from the asker, and what it cannot use if there is something else. way gives the
// Way to one of the list, which stays as it is.
func Reachable[T any](list []T, way func(T) Way) []T {
	if withheld := func(x T) bool { return way(x).Withheld != "" }; slices.ContainsFunc(list, withheld) {
		list = slices.DeleteFunc(slices.Clone(list), withheld)
	}
	shared := slices.ContainsFunc(list, func(x T) bool { return way(x).Shared })
	useless := func(x T) bool { w := way(x); return w.Blocked || shared && w.NoPort }
	if !slices.ContainsFunc(list, useless) {
		return list
	}
	if rest := slices.DeleteFunc(slices.Clone(list), useless); len(rest) > 0 {
		return rest
	}
	return list
}

// in tells whether the asker is in the network whose ID begins with id.
func (a Asker) in(id string) bool {
	for own := range strings.FieldsSeq(a.Networks) {
		if strings.HasPrefix(own, id) {
			return true
		}
	}
	return false
}
