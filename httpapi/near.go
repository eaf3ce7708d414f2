package httpapi

import (
	"encoding/json"
	"net/netip"
	"slices"

	"berth"
)

// resolveNear replaces the special values of near= by a node name: "_agent" is the node of this agent,
// "_ip" the node with the client's address. Only the agent that was asked can do this.
func resolveNear(c *call, _ *berth.Route) error {
	name := c.form.get("near")
	switch {
	case name == "":
		return nil
	case c.dc != "":
		name = "" // the other datacenter does not know this datacenter's nodes
	case name == "_agent":
		name = c.s.cfg.Self.NodeName
		networks := "" // of an agent without a Docker engine
		if c.s.cfg.Networks != nil {
			networks = c.s.cfg.Networks(source(c.r))
		}
		c.r.Header.Set(headerNetworks, networks)
		if c.s.cfg.Bridges != nil {
			bridges, _ := json.Marshal(c.s.cfg.Bridges()) // addresses and strings cannot fail
			c.r.Header.Set(headerBridges, string(bridges))
		}
	case name == "_ip":
		name = nodeWithAddress(c, source(c.r))
	}
	c.opts.Near = name
	if name != c.form.get("near") {
		c.form = c.form.with("near", name)
		c.r.URL.RawQuery = c.form.encode()
	}
	return nil
}

// These headers describe a client that asked with near=_agent, for the server that the request may be forwarded to.
const (
	headerNetworks = "X-Berth-Networks" // its Docker networks
	headerBridges  = "X-Berth-Bridges"  // the berth.Bridges of its host, as JSON
)

// reachable gives each client that asked with near=_agent the addresses that it can reach, as DNS does, and leaves out the
// instances that it cannot reach if there are others.
func reachable(c *call, entries []*berth.HealthEntry) []*berth.HealthEntry {
	networks, asked := c.r.Header[headerNetworks]
	if !asked || c.opts.Near == "" {
		return entries
	}
	asker := berth.Asker{Node: c.opts.Near, Networks: networks[0]}
	_ = json.Unmarshal([]byte(c.r.Header.Get(headerBridges)), &asker.Bridges) // older agents send none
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

// addSource adds the agent and the client to the request, because a prepared query may sort by the distance
// from one of them.
func addSource(c *call, to *berth.Route) error {
	if c.local || c.header(headerAgent) == "" {
		c.r.Header.Set(headerAgent, c.s.cfg.Self.NodeName)
	}
	if c.dc != "" {
		c.r.Header.Set(headerAgent, "-") // no node has this name
	}
	if ip := source(c.r); ip.IsValid() {
		c.r.Header.Set("X-Forwarded-For", ip.String())
	}
	return resolveNear(c, to)
}

// querySource returns what addSource has added.
func querySource(c *call) berth.QuerySource {
	return berth.QuerySource{Near: c.form.get("near"), Agent: c.header(headerAgent), IP: source(c.r)}
}

// nodeWithAddress returns the name of the node with an address, or "".
func nodeWithAddress(c *call, addr netip.Addr) string {
	nodes, _, err := c.s.cfg.Store.Nodes(c.ctx, berth.QueryOptions{Consistency: berth.ConsistencyStale})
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
