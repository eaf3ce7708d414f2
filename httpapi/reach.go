package httpapi

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"
	"berth/internal/reach"
)

// agentReach answers GET /v1/agent/reach/<service> with how this host and its containers can call the service. Like
// DNS, it reads the agent's own replica. It connects to no instance.
func agentReach(c *call) (any, error) {
	stale := berth.QueryOptions{Consistency: berth.ConsistencyStale}
	all, err := read(c, func(ctx context.Context, _ berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error) {
		return c.s.cfg.Store.Service(ctx, c.tail, stale)
	})
	if err != nil {
		return nil, err
	}
	entries := visibleEntries(c, all)
	if len(entries) == 0 { // a hidden service looks like a missing one
		return struct{}{}, nil
	}
	in := reach.Input{
		Node: c.s.cfg.Self.NodeName, Entries: entries, Partial: len(entries) < len(all), Way: c.s.wayFromHere,
	}
	if c.s.cfg.Projects != nil && (c.rights.Off || c.rights.Allows(acl.Agent, acl.Read, in.Node)) {
		in.Projects = c.s.cfg.Projects(strings.ToLower(c.tail))
	}
	domain := ""
	if c.s.cfg.DNSZone != nil {
		domain, in.OnlyPassing = c.s.cfg.DNSZone()
	}
	in.Name = strings.ToLower(entries[0].Service.Name + ".service." + cmp.Or(strings.Trim(domain, "."), "consul"))
	if c.s.cfg.Resolve != nil {
		// Unlike a query for addresses, this one never follows a CNAME to an upstream.
		if srv, err := c.s.cfg.Resolve(c.ctx, in.Name, "SRV"); err == nil {
			in.SRV = &srv
		}
	}
	in.OnNode = func(node string) []*berth.ServiceInstance {
		found, _, failed := c.s.cfg.Store.Node(c.ctx, node, stale)
		if err = cmp.Or(err, failed); found == nil {
			return nil
		}
		hidden := func(s *berth.ServiceInstance) bool { return !c.reads(acl.Service, s.Name) }
		return slices.DeleteFunc(slices.Clone(found.Services), hidden)
	}
	report := reach.Explain(in)
	return report, err
}

// wayFromHere returns how a client on this agent's host reaches an instance. networks is as in berth.Asker.
func (s *Server) wayFromHere(networks string, instance *berth.ServiceInstance, portKnown bool) berth.Way {
	asker := berth.Asker{Node: s.cfg.Self.NodeName, Networks: networks}
	if s.cfg.Bridges != nil {
		asker.Bridges = s.cfg.Bridges()
	}
	return asker.Way(instance, portKnown)
}
