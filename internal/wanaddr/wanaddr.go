// Package wanaddr gives nodes and instances the addresses at which other datacenters reach them.
package wanaddr

import (
	"cmp"
	"maps"
	"net/netip"

	"berth"
)

// View selects the addresses that a reader gets. Its methods copy what they change, because rows are shared.
type View int

// The views of a row.
const (
	Registered View = iota
	API             // Address and Port are translated; the tagged addresses stay as registered
	DNS             // the tagged addresses from which records are made are translated too
)

// SRVTag marks an instance in the view DNS whose SRV target is its Address, even beside one of the other family.
const SRVTag = "berth-wan-srv"

// addresses are a main address and one of each family. Any of them may be empty.
type addresses struct{ main, v4, v6 string }

// outside returns the WAN addresses among the tags of a row with the given address; none if it has no other there.
func outside(address string, tag func(string) string) addresses {
	wan := func(name string) string {
		if tag(name) == address { // agents fill in this default
			return ""
		}
		return tag(name)
	}
	main := cmp.Or(wan("wan_ipv6"), wan("wan_ipv4"), wan("wan")) // Consul's order
	if main == "" {
		return addresses{}
	}
	family := func(suffix string, is func(netip.Addr) bool) string {
		if is(parse(tag("wan"))) {
			return cmp.Or(wan("wan"+suffix), tag("wan"))
		}
		if lan := parse(cmp.Or(tag("lan"+suffix), tag("wan"), address)); is(lan) && lan.IsGlobalUnicast() && !lan.IsPrivate() {
			return cmp.Or(wan("wan"+suffix), lan.String())
		}
		return wan("wan" + suffix)
	}
	return addresses{main, family("_ipv4", netip.Addr.Is4), family("_ipv6", netip.Addr.Is6)}
}

func ofNode(n *berth.Node) addresses {
	return outside(n.Address, func(name string) string { return n.TaggedAddresses[name] })
}

// Node returns n as this view has it.
func (v View) Node(n *berth.Node) *berth.Node {
	if v == Registered || n == nil {
		return n
	}
	wan, out := ofNode(n), *n
	out.Address = cmp.Or(wan.main, n.Address)
	if v == DNS && wan.main != "" {
		out.TaggedAddresses = map[string]string{"lan_ipv4": wan.v4, "lan_ipv6": wan.v6}
	}
	return &out
}

// Instance returns s as this view has it. n is its node, as registered.
func (v View) Instance(n *berth.Node, s *berth.ServiceInstance) *berth.ServiceInstance {
	if v == Registered || n == nil || s == nil {
		return s
	}
	out, tags := *s, map[string]berth.ServiceAddress{}
	maps.Copy(tags, s.TaggedAddresses)
	wan := outside(s.Address, func(name string) string { return tags[name].Address })
	if s.Address == "" && tags["wan"].Address == "" && v == DNS {
		node := ofNode(n) // an SRV target then holds the address, and means the same at every resolver
		wan = addresses{cmp.Or(wan.main, node.main), cmp.Or(wan.v4, node.v4), cmp.Or(wan.v6, node.v6)}
	}
	if wan.main != "" {
		out.Address = wan.main
		tags[SRVTag] = berth.ServiceAddress{Address: wan.main}
		tags["lan_ipv4"], tags["lan_ipv6"] = berth.ServiceAddress{Address: wan.v4}, berth.ServiceAddress{Address: wan.v6}
	} else if s.Meta[berth.MetaSource] == berth.SourceDocker { // published ports are registered with the host's address
		out.Address = throughHost(n, s.Address)
		for name, at := range tags {
			tags[name] = berth.ServiceAddress{Address: throughHost(n, at.Address), Port: at.Port}
		}
	}
	out.Port = cmp.Or(tags["wan"].Port, s.Port)
	if v == DNS {
		out.TaggedAddresses = tags
	}
	return &out
}

// throughHost translates a LAN address of n, within its family if possible. Other addresses stay.
func throughHost(n *berth.Node, address string) string {
	switch address {
	case "":
	case n.Address, n.TaggedAddresses["lan_ipv4"], n.TaggedAddresses["lan_ipv6"]:
		wan := ofNode(n)
		if parse(address).Is6() {
			return cmp.Or(wan.v6, wan.main, address)
		}
		return cmp.Or(wan.v4, wan.main, address)
	}
	return address
}

// Entry returns e as this view has it.
func (v View) Entry(e *berth.HealthEntry) *berth.HealthEntry {
	if v == Registered {
		return e
	}
	return &berth.HealthEntry{Node: v.Node(e.Node), Service: v.Instance(e.Node, e.Service), Checks: e.Checks}
}

// parse returns the zero address for a host name.
func parse(text string) netip.Addr {
	ip, _ := netip.ParseAddr(text)
	return ip.Unmap()
}
