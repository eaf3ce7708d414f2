package diagapi

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"berth"
	"berth/httpapi/internal/model"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
	"berth/internal/choice"
	"berth/internal/host/sockets"
	"berth/internal/proxied"
	"berth/internal/serviceurl"
	"berth/internal/wanaddr"
)

// AgentReach answers GET /v1/agent/reach/<service> with how this host and its containers can call the service. Like
// DNS, it reads the agent's own replica. It connects to no instance. With dc=, the service is another datacenter's,
// and the clients are still this host's.
func (h *Handlers) AgentReach(c *web.Call) (any, error) {
	all, err := web.Read(c, func(ctx context.Context, _ berth.QueryOptions) ([]*berth.HealthEntry, berth.QueryMeta, error) {
		return h.cfg.Store.Service(ctx, c.Tail, berth.QueryOptions{Consistency: berth.ConsistencyStale}) // with its index
	})
	if err != nil {
		return nil, err
	}
	in := serviceurl.Input{Node: h.cfg.NodeName, Way: h.wayFromHere}
	in.Situation, in.Partial = visibleSituation(c, h.situation(c.Ctx, c.Tail, all))
	zone := ".service."
	if c.Datacenter != "" {
		in.Datacenter, zone = c.Datacenter, zone+c.Datacenter+"."
		in.Situation = choice.Situation{Rules: in.Rules.Remote()}
		if in.Entries, in.Partial, err = h.remoteEntries(c, c.Datacenter, c.Tail); err != nil {
			return nil, err
		}
	}
	if c.Form.Has("snippets") {
		in.Agent = h.agentAddresses(c)
	}
	if len(in.Entries) == 0 && (len(in.Standbys) == 0 || !c.Reads(acl.Service, c.Tail)) {
		return in.Options(), nil // a hidden service looks like a missing one
	}
	in.Interfaces = sockets.Prefixes(net.InterfaceAddrs())
	readsAgent := c.Rights.Off || c.Rights.Allows(acl.Agent, acl.Read, in.Node)
	if h.cfg.Bridges != nil && readsAgent {
		in.Bridges = cmp.Or(h.cfg.Bridges(), new(berth.Bridges)).List
	}
	if h.cfg.Projects != nil && readsAgent {
		in.Projects = h.cfg.Projects(strings.ToLower(c.Tail))
	}
	in.Name = h.inDomain(c.Tail + zone)
	if site := in.Site(); serviceurl.IsProxied(in.Entries) || (site != nil && serviceurl.IsProxied(site.Entries)) {
		in.Address = h.addressOf(c, c.Tail)
	} else if h.cfg.Resolve != nil {
		// Unlike a query for addresses, this one never follows a CNAME to an upstream.
		if srv, err := h.cfg.Resolve(c.Ctx, in.Name, "SRV"); err == nil {
			in.SRV = &srv
		}
	}
	others := &otherServices{store: h.cfg.Store, call: c}
	in.OnNode, in.Proxies = others.onNode, others.proxies()
	report := serviceurl.Explain(in)
	if c.Form.Has("hides") && h.cfg.Hides != nil && c.Datacenter == "" && !strings.Contains(c.Tail, ".") {
		if machine := h.cfg.Hides(c.Ctx, c.Tail); machine != "" {
			report.Notes = append(report.Notes, fmt.Sprintf("The short name %s means this service, and hides the machine %s. "+
				"To give it back, rename the service, or add %[1]s to dns_config.short_names_exclude.", c.Tail, machine))
		}
	}
	return report, others.err
}

// addressOf returns where DNS leads a name in proxy labels, or nil if it does not say so in time.
func (h *Handlers) addressOf(c *web.Call, name string) *berth.Resolution {
	if h.cfg.ExplainName == nil || c.Datacenter != "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.Ctx, time.Second) // the name may need the upstreams
	defer cancel()
	r, err := h.cfg.ExplainName(ctx, proxied.Sample(name), "")
	if err != nil || ctx.Err() != nil {
		return nil
	}
	return &r
}

// inDomain appends the catalog's domain to a name that ends with a dot.
func (h *Handlers) inDomain(name string) string {
	return strings.ToLower(name + cmp.Or(strings.Trim(h.cfg.DNSDomain, "."), "consul"))
}

// remoteEntries returns the instances that the request's token may read in another datacenter.
func (h *Handlers) remoteEntries(c *web.Call, dc, service string) (entries []*berth.HealthEntry, partial bool, err error) {
	w, err := model.RemoteHealth(c, h.cfg.Store, dc, service)
	if err == nil && w.Status != http.StatusOK {
		err = errors.New(strings.TrimSpace(w.Body.String()))
	}
	if err == nil {
		err = json.Unmarshal(w.Body.Bytes(), &entries)
	}
	if err != nil {
		return nil, false, fmt.Errorf("instances in datacenter %s: %w", dc, err)
	}
	if c.Addresses(dc) != wanaddr.Registered {
		entries = web.Convert(entries, wanaddr.DNS.Entry)
	}
	return entries, w.Header().Get("X-Consul-Results-Filtered-By-ACLs") == "true", nil
}

// wayFromHere returns how a client on this agent's host reaches an instance. networks is as in berth.Asker.
func (h *Handlers) wayFromHere(networks string, instance *berth.ServiceInstance, portKnown bool) berth.Way {
	asker := berth.Asker{Node: h.cfg.NodeName, Networks: networks, OnHost: networks == ""}
	if h.cfg.Bridges != nil {
		asker.Bridges = h.cfg.Bridges()
	}
	return asker.Way(instance, portKnown)
}

// situation is that of the agent's DNS, or without one just the catalog's entries.
func (h *Handlers) situation(ctx context.Context, service string, entries []*berth.HealthEntry) choice.Situation {
	if h.cfg.Situation == nil {
		return choice.Situation{Entries: entries}
	}
	return h.cfg.Situation(ctx, service)
}

// visibleSituation removes the instances that the token may not read, and those of datacenters that are not in use:
// hiding a healthy instance must not look like a failover.
func visibleSituation(c *web.Call, all choice.Situation) (s choice.Situation, partial bool) {
	s = choice.Situation{Rules: all.Rules, Entries: model.VisibleEntries(c, all.Entries), Yields: all.Yields}
	partial = len(s.Entries) < len(all.Entries)
	site := all.Site()
	for _, standby := range all.Standbys {
		standby.Entries = nil
		if site != nil && site.Datacenter == standby.Datacenter {
			standby.Entries = model.VisibleEntries(c, site.Entries)
			partial = partial || len(standby.Entries) < len(site.Entries)
		}
		s.Standbys = append(s.Standbys, standby)
	}
	return s, partial
}
