package agent

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"berth"
)

// compare is the comparison of anti-entropy. It marks as dirty exactly the entries that differ between this host and
// remote, the catalog's view of this node.
func (s *syncer) compare(remote *berth.NodeServices) {
	if remote == nil {
		remote = &berth.NodeServices{}
	}
	d := newDirtySet()
	d.compare, d.why = s.host.dirty.compare, s.host.dirty.why // the first may have been set since this compare began
	s.completeNode(remote.Node)
	d.node = !s.isNodeSame(remote.Node)
	awaited := s.compareServices(d, remote.Services)
	s.compareChecks(d, remote.Checks, awaited)
	s.host.dirty = d
}

// compareServices returns the IDs of remote services that this host does not have but that stay in the catalog.
func (s *syncer) compareServices(d *dirtySet, remote []*berth.ServiceInstance) (awaited idSet) {
	awaited = idSet{}
	inCatalog := make(idMap[*berth.ServiceInstance], len(remote))
	for _, r := range remote {
		inCatalog.set(r.ID, r)
		svc := s.host.services.get(r.ID)
		switch {
		case svc != nil && !svc.hidden:
		case svc == nil && (strings.EqualFold(r.ID, berth.ConsulServiceID) || s.host.isAwaited(r)):
			awaited.add(r.ID)
		default:
			d.removeService(r.ID, r.Meta[berth.MetaOwner])
		}
	}
	for id, svc := range s.host.services {
		if svc.hidden {
			continue
		}
		r := inCatalog[id]
		if svc.row.EnableTagOverride {
			s.host.compareTags(svc.row.ID, svc, r)
		}
		if r == nil || !sameService(svc.row, r) {
			d.putService(svc.row.ID)
		}
	}
	s.host.trimSentTags(inCatalog)
	return awaited
}

// isAwaited tells whether a service from the last run belongs to a source that has not called Replace since.
func (h *host) isAwaited(r *berth.ServiceInstance) bool {
	return h.awaits(r.Meta[berth.MetaSource])
}

// Awaits reports whether a source has not called Replace yet, so that the catalog keeps its services of the last run.
func (a *Agent) Awaits(source string) bool {
	a.host.mu.Lock()
	defer a.host.mu.Unlock()
	return a.host.awaits(source)
}

func (h *host) awaits(name string) bool {
	if name == "" || !(slices.Contains(h.cfg.Sources, name) || time.Now().Before(h.waitEnd)) {
		return false
	}
	return !slices.ContainsFunc(h.sources, func(s *source) bool { return s.name == name && s.replaced })
}

// compareChecks leaves the checks of awaited services in the catalog.
func (s *syncer) compareChecks(d *dirtySet, remote []*berth.Check, awaited idSet) {
	inCatalog := make(idMap[*berth.Check], len(remote))
	for _, r := range remote {
		inCatalog.set(r.CheckID, r)
		if c := s.host.checks.get(r.CheckID); c != nil && s.host.isPublished(c) {
			continue
		}
		_, stays := awaited[r.ServiceID]
		_, goes := d.goneServices[r.ServiceID] // the catalog removes a service with its checks
		if r.CheckID != berth.NodeHealthCheckID && !stays && !goes {
			d.removeCheck(r.CheckID)
		}
	}
	for id, c := range s.host.checks {
		if !s.host.isPublished(c) {
			continue
		}
		r := inCatalog[id]
		switch {
		case r == nil || !sameCheck(c.row, r):
			d.putCheck(c.id)
		case c.row.Output != r.Output:
			c.writeOutput(d)
		}
	}
}

// completeNode makes the row of this node. When a node joins, the leader adds lan and wan addresses, and metadata whose
// keys begin with consul-. They stay, except those that have an old address of this node.
func (s *syncer) completeNode(remote *berth.Node) {
	cfg := s.host.cfg
	row := &berth.Node{
		ID: cfg.NodeID, Name: cfg.Node, Address: cfg.Address, Datacenter: cfg.Datacenter,
		TaggedAddresses: map[string]string{}, Meta: map[string]string{},
	}
	if remote != nil {
		for tag, addr := range remote.TaggedAddresses {
			if addr == remote.Address {
				addr = row.Address
			}
			if isFromLeader(tag, addr) {
				row.TaggedAddresses[tag] = addr
			}
		}
		for k, v := range remote.Meta {
			if strings.HasPrefix(k, "consul-") {
				row.Meta[k] = v
			}
		}
	}
	maps.Copy(row.TaggedAddresses, cfg.TaggedAddresses)
	maps.Copy(row.Meta, cfg.NodeMeta)
	s.node = row
}

// isFromLeader tells whether the leader gives a node that address under that tag: lan, wan, or one of them with the
// family of the address.
func isFromLeader(tag, addr string) bool {
	kind, family, _ := strings.Cut(tag, "_")
	if kind != "lan" && kind != "wan" {
		return false
	}
	ip, err := netip.ParseAddr(addr)
	return family == "" || (err == nil && family == familyOf(ip))
}

// isNodeSame compares what this agent sets. Without an ID of its own, it accepts any.
func (s *syncer) isNodeSame(n *berth.Node) bool {
	return n != nil && n.Address == s.node.Address && (s.node.ID == "" || n.ID == s.node.ID) &&
		maps.Equal(n.TaggedAddresses, s.node.TaggedAddresses) && maps.Equal(n.Meta, s.node.Meta)
}

// sameService ignores the name of the node, which the catalog may spell in other letter cases.
func sameService(x, y *berth.ServiceInstance) bool {
	z := *y
	z.Node = x.Node
	return x.Same(&z)
}

// sameCheck ignores the name of the node too, and the output, which is written less often.
func sameCheck(x, y *berth.Check) bool {
	z := *y
	z.Node, z.Output = x.Node, x.Output
	return x.Same(&z)
}
