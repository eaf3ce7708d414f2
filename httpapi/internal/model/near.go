package model

import (
	"encoding/json"
	"net/netip"
	"slices"
	"strconv"

	"berth"
	"berth/httpapi/internal/web"
)

// ResolveNear replaces the special values of near= by a node name: "_agent" is the node of this agent,
// "_ip" the node with the client's address. Only the agent that was asked can do this.
func (l *Locator) ResolveNear(c *web.Call, _ *berth.Route) error {
	name := c.Form.Get("near")
	switch {
	case name == "":
		return nil
	case c.Datacenter != "":
		name = "" // the other datacenter does not know this datacenter's nodes
	case name == "_agent":
		name = l.cfg.NodeName
		source := web.Source(c.Request) // not valid for a unix socket
		c.Request.Header.Set(headerNetworks, l.cfg.Networks(source))
		c.Request.Header.Set(headerOnHost, strconv.FormatBool(!source.IsValid() || source.IsLoopback()))
		if l.cfg.Bridges != nil {
			bridges, _ := json.Marshal(l.cfg.Bridges()) // addresses and strings cannot fail
			c.Request.Header.Set(headerBridges, string(bridges))
		}
	case name == "_ip":
		name = l.nodeWithAddress(c, web.Source(c.Request))
	}
	c.Opts.Near = name
	if name != c.Form.Get("near") {
		c.Form = c.Form.With("near", name)
		c.Request.URL.RawQuery = c.Form.Encode()
	}
	return nil
}

// These headers describe a client that asked with near=_agent, for the server that the request may be forwarded to.
const (
	headerNetworks = "X-Berth-Networks" // its Docker networks
	headerOnHost   = "X-Berth-On-Host"  // whether it is a program of the agent's host
	headerBridges  = "X-Berth-Bridges"  // the berth.Bridges of its host, as JSON
)

// ReachableEntries gives each client that asked with near=_agent the addresses that it can reach, as DNS does, and leaves out the
// instances that it cannot reach if there are others.
func ReachableEntries(c *web.Call, entries []*berth.HealthEntry) []*berth.HealthEntry {
	networks, asked := c.Request.Header[headerNetworks]
	if !asked || c.Opts.Near == "" {
		return entries
	}
	asker := berth.Asker{Node: c.Opts.Near, Networks: networks[0], OnHost: c.Request.Header.Get(headerOnHost) == "true"}
	_ = json.Unmarshal([]byte(c.Request.Header.Get(headerBridges)), &asker.Bridges) // older agents send none
	way := func(e *berth.HealthEntry) berth.Way { return asker.Way(e.Service, true) }
	out := slices.Clone(berth.Reachable(entries, way))
	for i, e := range out {
		if w := way(e); w.Address != e.Service.Address || w.Port != e.Service.Port {
			service := *e.Service
			service.Address, service.Port = w.Address, w.Port
			out[i] = &berth.HealthEntry{Node: e.Node, Service: &service, Checks: e.Checks}
		}
	}
	return out
}

// headerAgent has the node name of the agent that was asked, for prepared queries.
const headerAgent = "X-Berth-Agent"

// AddSource adds the agent and the client to the request, because a prepared query may sort by the distance
// from one of them.
func (l *Locator) AddSource(c *web.Call, to *berth.Route) error {
	if c.Local || c.RequestHeader(headerAgent) == "" {
		c.Request.Header.Set(headerAgent, l.cfg.NodeName)
	}
	if c.Datacenter != "" {
		c.Request.Header.Set(headerAgent, "-") // no node has this name
	}
	if ip := web.Source(c.Request); ip.IsValid() {
		c.Request.Header.Set("X-Forwarded-For", ip.String())
	}
	return l.ResolveNear(c, to)
}

// QuerySource returns what AddSource has added.
func QuerySource(c *web.Call) berth.QuerySource {
	return berth.QuerySource{Near: c.Form.Get("near"), Agent: c.RequestHeader(headerAgent), IP: web.Source(c.Request)}
}

// nodeWithAddress returns the name of the node with an address, or "".
func (l *Locator) nodeWithAddress(c *web.Call, addr netip.Addr) string {
	nodes, _, err := l.cfg.Store.Nodes(c.Ctx, berth.QueryOptions{Consistency: berth.ConsistencyStale})
	if err != nil || !addr.IsValid() {
		return ""
	}
	for _, n := range nodes {
		if a, err := netip.ParseAddr(n.Address); err == nil && a.Unmap() == addr {
			return n.Name
		}
	}
	return ""
}
