package registrator

import (
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"berth/internal/lookups"
	"berth/registrator/internal/engine"
	"berth/registrator/labels"
)

// addressBook has the networks of each container by the container's addresses, for berth.Asker.
type addressBook struct {
	m   sync.Map                         // netip.Addr -> owner
	own atomic.Pointer[[]labels.Network] // of berth's own container

	changed func(netip.Addr, lookups.Container) // see Config.AddressChanged
}

type owner struct{ container, networks string }

// Networks returns the IDs of the Docker networks of the container with an address, separated by blanks; "" if no container of
// this host has the address. It may be called from any goroutine and never waits. A nil Registrator knows no containers.
func (r *Registrator) Networks(ip netip.Addr) string {
	if r == nil {
		return ""
	}
	if found, ok := r.addresses.m.Load(ip.Unmap()); ok {
		return found.(owner).networks
	}
	// An agent in an overlay also gets queries from other nodes' containers, and from Swarm's load balancer.
	if own := r.addresses.own.Load(); own != nil {
		for _, n := range *own {
			if n.Overlay() && !n.RoutingMesh() && n.Subnet.Contains(ip.Unmap()) {
				return n.ID
			}
		}
	}
	return ""
}

func (c *addressBook) setOwn(networks []labels.Network) { c.own.Store(&networks) }

// move replaces what is known of a container; either inspect may be nil.
func (c *addressBook) move(old, now *engine.Container) {
	current := addressesOf(now)
	for ip, who := range addressesOf(old) {
		// Another container may have the address now.
		if _, kept := current[ip]; !kept && c.m.CompareAndDelete(ip, who) && c.changed != nil {
			c.changed(ip, lookups.Container{})
		}
	}
	for ip, who := range current {
		c.m.Store(ip, who)
		if c.changed != nil {
			c.changed(ip, lookups.Container{
				ID: now.ID, Name: now.Name, Aliases: now.Aliases, Started: now.Stamps.Started,
			})
		}
	}
}

// addressesOf returns the addresses of a container in all its networks.
func addressesOf(c *engine.Container) map[netip.Addr]owner {
	if c == nil {
		return nil
	}
	var ids []string
	for _, n := range c.Networks {
		ids = append(ids, n.ID)
	}
	slices.Sort(ids)
	who := owner{c.ID, strings.Join(ids, " ")}
	out := map[netip.Addr]owner{}
	for _, ip := range c.GatewayBridge { // the source of queries to the host
		out[ip] = who
	}
	for _, n := range c.Networks {
		if n.RoutingMesh() { // no query comes from there, and its default range 10.0.0.0/24 is that of many LANs
			continue
		}
		for _, ip := range []netip.Addr{n.IPv4, n.IPv6} {
			if ip.IsValid() {
				out[ip] = who
			}
		}
	}
	return out
}
