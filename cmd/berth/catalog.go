package main

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"berth"
	"berth/internal/client"
)

var catalogSpecs = []spec{
	{name: "catalog datacenters", synopsis: "List the known datacenters, nearest first", make: showing((*flagSet).http, datacentersCommand)},
	{name: "catalog nodes", synopsis: "List the nodes of a datacenter", make: func() action { return new(nodesCommand) }},
	{name: "catalog services", synopsis: "List the services of a datacenter or node", make: func() action { return new(servicesCommand) }},
}

func datacentersCommand(e *env, _ []string) int {
	var dcs []string
	if err := e.agent.Get(e.ctx, "/v1/catalog/datacenters", nil, &dcs); err != nil {
		return e.errorf("Error listing datacenters: %v", err)
	}
	e.result(dcs)
	for _, dc := range dcs {
		e.printf("%s", dc)
	}
	return 0
}

type nodesCommand struct {
	detailed bool
	near     string
	meta     pairs
	service  string
	filter   string
}

func (c *nodesCommand) flags(f *flagSet) {
	f.server()
	f.formats()
	f.BoolVar(&c.detailed, "detailed", false, "show the whole ID, tagged addresses and metadata")
	f.StringVar(&c.near, "near", "", "order by distance from this node; _agent is the agent's")
	f.Var(&c.meta, "node-meta", "only nodes with this metadata, key=value; repeatable")
	f.StringVar(&c.service, "service", "", "only nodes that have an instance of this service")
	f.StringVar(&c.filter, "filter", "", "only nodes for which this expression is true")
}

func (c *nodesCommand) run(e *env, _ []string) int {
	q := client.Query("near", c.near, "filter", c.filter)
	c.meta.add(q, "node-meta", ":")
	nodes, err := c.nodes(e, q)
	if err != nil {
		return e.errorf("Error listing nodes: %v", err)
	}
	e.result(nodes)
	if len(nodes) == 0 {
		defer e.suggestService(c.service)
		return e.nothing("No nodes match the given query - try expanding your search.")
	}
	rows := [][]string{{"Node", "ID", "Address", "DC"}}
	if c.detailed {
		rows = [][]string{{"Node", "ID", "Address", "DC", "TaggedAddresses", "Meta"}}
	}
	for _, n := range nodes {
		row := []string{n.Name, shortID(n.ID), n.Address, n.Datacenter}
		if c.detailed {
			row = []string{n.Name, n.ID, n.Address, n.Datacenter, joinMap(n.TaggedAddresses), joinMap(n.Meta)}
		}
		rows = append(rows, row)
	}
	e.table(rows)
	return 0
}

// nodes returns all nodes, or those with an instance of a service.
func (c *nodesCommand) nodes(e *env, q url.Values) ([]berth.Node, error) {
	var nodes []berth.Node
	if c.service == "" {
		return nodes, e.agent.Get(e.ctx, "/v1/catalog/nodes", q, &nodes)
	}
	var entries []struct {
		berth.Node
		NodeMeta map[string]string
	}
	if err := e.agent.Get(e.ctx, "/v1/catalog/service/"+client.Segment(c.service), q, &entries); err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for _, x := range entries {
		if !seen[x.Name] {
			seen[x.Name] = true
			x.Node.Meta = x.NodeMeta
			nodes = append(nodes, x.Node)
		}
	}
	return nodes, nil
}

func shortID(id string) string { return id[:min(8, len(id))] }

func joinMap(m map[string]string) string {
	var list []string
	for _, k := range slices.Sorted(maps.Keys(m)) {
		list = append(list, k+"="+m[k])
	}
	return strings.Join(list, ",")
}

type servicesCommand struct {
	node string
	meta pairs
	tags bool
}

func (c *servicesCommand) flags(f *flagSet) {
	f.server()
	f.formats()
	f.StringVar(&c.node, "node", "", "only services of this node, by name or ID")
	f.Var(&c.meta, "node-meta", "only services on nodes with this metadata, key=value; repeatable")
	f.BoolVar(&c.tags, "tags", false, "show the tags")
}

func (c *servicesCommand) run(e *env, _ []string) int {
	services, err := c.services(e)
	if err != nil {
		return e.errorf("Error listing services: %v", err)
	}
	e.result(services)
	if len(services) == 0 {
		return e.nothing("No services match the given query - try expanding your search.")
	}
	separator := ","
	if e.width() > 0 {
		separator = ", " // so that a long list wraps
	}
	var rows [][]string
	for _, name := range slices.Sorted(maps.Keys(services)) {
		row := []string{name}
		if c.tags {
			tags := slices.Sorted(slices.Values(services[name]))
			row = append(row, strings.Join(slices.Compact(tags), separator))
		}
		rows = append(rows, row)
	}
	var text strings.Builder
	writeTable(&text, rows)
	e.text(fitText(strings.TrimSuffix(text.String(), "\n"), e.width()))
	return 0
}

// services returns the services of the datacenter or of one node, with their tags.
func (c *servicesCommand) services(e *env) (map[string][]string, error) {
	q := client.Query()
	c.meta.add(q, "node-meta", ":")
	all := map[string][]string{}
	if c.node == "" {
		return all, e.agent.Get(e.ctx, "/v1/catalog/services", q, &all)
	}
	var node *struct {
		Services map[string]berth.ServiceInstance
	}
	if err := e.agent.Get(e.ctx, "/v1/catalog/node/"+client.Segment(c.node), q, &node); err != nil {
		return nil, err
	}
	if node != nil {
		for _, s := range node.Services {
			all[s.Name] = append(orEmpty(all[s.Name]), s.Tags...)
		}
	}
	return all, nil
}
