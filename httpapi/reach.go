package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"

	"berth"
	"berth/internal/acl"
	"berth/internal/choice"
	"berth/internal/host/sockets"
	"berth/internal/reach"
)

// agentReach answers GET /v1/agent/reach/<service> with how this host and its containers can call the service. Like
// DNS, it reads the agent's own replica. It connects to no instance. With dc=, the service is another datacenter's,
// and the clients are still this host's.
func agentReach(c *call) (any, error) {
	stale := berth.QueryOptions{Consistency: berth.ConsistencyStale}
	all, err := read(c, func(ctx context.Context, _ berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error) {
		return c.s.cfg.Store.Service(ctx, c.tail, stale)
	})
	if err != nil {
		return nil, err
	}
	in := reach.Input{Node: c.s.cfg.Self.NodeName, Way: c.s.wayFromHere}
	in.Situation, in.Partial = c.visibleSituation(c.situation(c.tail, all))
	zone := ".service."
	if c.dc != "" {
		in.Datacenter, zone = c.dc, zone+c.dc+"."
		in.Situation = choice.Situation{Rules: in.Rules.Remote()}
		if in.Entries, in.Partial, err = c.remoteEntries(c.dc, c.tail); err != nil {
			return nil, err
		}
	}
	if c.form.has("snippets") {
		in.Agent = c.agentAddresses()
	}
	if len(in.Entries) == 0 && (len(in.Standbys) == 0 || !c.reads(acl.Service, c.tail)) {
		return struct{}{}, nil // a hidden service looks like a missing one
	}
	in.Interfaces = sockets.Prefixes(net.InterfaceAddrs())
	if c.s.cfg.Projects != nil && (c.rights.Off || c.rights.Allows(acl.Agent, acl.Read, in.Node)) {
		in.Projects = c.s.cfg.Projects(strings.ToLower(c.tail))
	}
	in.Name = strings.ToLower(c.tail + zone + cmp.Or(strings.Trim(c.s.cfg.DNSDomain, "."), "consul"))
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

// remoteEntries returns the instances that the request's token may read in another datacenter.
func (c *call) remoteEntries(dc, service string) (entries []*berth.HealthEntry, partial bool, err error) {
	w, err := healthThere(c, dc, service)
	if err == nil && w.Status != http.StatusOK {
		err = errors.New(strings.TrimSpace(w.Body.String()))
	}
	if err == nil {
		err = json.Unmarshal(w.Body.Bytes(), &entries)
	}
	if err != nil {
		return nil, false, fmt.Errorf("instances in datacenter %s: %w", dc, err)
	}
	return entries, w.Header().Get("X-Consul-Results-Filtered-By-ACLs") == "true", nil
}

// wayFromHere returns how a client on this agent's host reaches an instance. networks is as in berth.Asker.
func (s *Server) wayFromHere(networks string, instance *berth.ServiceInstance, portKnown bool) berth.Way {
	asker := berth.Asker{Node: s.cfg.Self.NodeName, Networks: networks}
	if s.cfg.Bridges != nil {
		asker.Bridges = s.cfg.Bridges()
	}
	return asker.Way(instance, portKnown)
}

// situation is that of the agent's DNS, or without one just the catalog's entries.
func (c *call) situation(service string, entries []*berth.HealthEntry) choice.Situation {
	if c.s.cfg.Situation == nil {
		return choice.Situation{Entries: entries}
	}
	return c.s.cfg.Situation(c.ctx, service)
}

// visibleSituation removes the instances that the token may not read, and those of datacenters that are not in use:
// hiding a healthy instance must not look like a failover.
func (c *call) visibleSituation(all choice.Situation) (s choice.Situation, partial bool) {
	s = choice.Situation{Rules: all.Rules, Entries: visibleEntries(c, all.Entries)}
	partial = len(s.Entries) < len(all.Entries)
	site := all.Site()
	for _, standby := range all.Standbys {
		standby.Entries = nil
		if site != nil && site.Datacenter == standby.Datacenter {
			standby.Entries = visibleEntries(c, site.Entries)
			partial = partial || len(standby.Entries) < len(site.Entries)
		}
		s.Standbys = append(s.Standbys, standby)
	}
	return s, partial
}
