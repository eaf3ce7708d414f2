package servicecmd

import (
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/inventory"
	"berth/internal/client"
)

var catalogSpecs = []cli.Spec{
	{Name: "catalog datacenters", Synopsis: "List the known datacenters, nearest first", New: cli.Showing((*cli.FlagSet).HTTP, datacentersCommand)},
	{Name: "catalog nodes", Synopsis: "List the nodes of a datacenter", New: func() cli.Action { return new(nodesCommand) }},
	{Name: "catalog services", Synopsis: "List the services of a datacenter or node", New: func() cli.Action { return new(servicesCommand) }},
}

func datacentersCommand(e *cli.Env, _ []string) int {
	dcs, err := e.Agent.Catalog().Datacenters(e.Ctx)
	if err != nil {
		return e.Errorf("Error listing datacenters: %v", err)
	}
	e.Result(dcs)
	for _, dc := range dcs {
		e.Printf("%s", dc)
	}
	return 0
}

type nodesCommand struct {
	detailed bool
	near     string
	meta     cli.Pairs
	service  string
	filter   string
}

func (c *nodesCommand) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.BoolVar(&c.detailed, "detailed", false, "show the whole ID, tagged addresses and metadata")
	f.StringVar(&c.near, "near", "", "order by distance from this node; _agent is the agent's")
	f.Var(&c.meta, "node-meta", "only nodes with this metadata, key=value; repeatable")
	f.StringVar(&c.service, "service", "", "only nodes that have an instance of this service")
	f.StringVar(&c.filter, "filter", "", "only nodes for which this expression is true")
}

func (c *nodesCommand) Run(e *cli.Env, _ []string) int {
	q := client.CatalogQuery{Near: c.near, Filter: c.filter, NodeMeta: c.meta}
	nodes, err := c.nodes(e, q)
	if err != nil {
		return e.Errorf("Error listing nodes: %v", err)
	}
	e.Result(nodes)
	if len(nodes) == 0 {
		defer inventory.SuggestService(e, c.service)
		return e.Nothing("No nodes match the given query - try expanding your search.")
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
	e.Table(rows)
	return 0
}

// nodes returns all nodes, or those with an instance of a service.
func (c *nodesCommand) nodes(e *cli.Env, q client.CatalogQuery) ([]berth.Node, error) {
	if c.service == "" {
		return e.Agent.Catalog().Nodes(e.Ctx, q)
	}
	entries, err := e.Agent.Catalog().Service(e.Ctx, c.service, q)
	if err != nil {
		return nil, err
	}
	var nodes []berth.Node
	seen := map[string]bool{}
	for _, x := range entries {
		if !seen[x.Node] {
			seen[x.Node] = true
			nodes = append(nodes, berth.Node{
				ID: x.ID, Name: x.Node, Address: x.Address, Datacenter: x.Datacenter, TaggedAddresses: x.TaggedAddresses,
				Meta: x.NodeMeta, CreateIndex: x.CreateIndex, ModifyIndex: x.ModifyIndex,
			})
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
	meta cli.Pairs
	tags bool
}

func (c *servicesCommand) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.StringVar(&c.node, "node", "", "only services of this node, by name or ID")
	f.Var(&c.meta, "node-meta", "only services on nodes with this metadata, key=value; repeatable")
	f.BoolVar(&c.tags, "tags", false, "show the tags")
}

func (c *servicesCommand) Run(e *cli.Env, _ []string) int {
	services, err := c.services(e)
	if err != nil {
		return e.Errorf("Error listing services: %v", err)
	}
	e.Result(services)
	if len(services) == 0 {
		return e.Nothing("No services match the given query - try expanding your search.")
	}
	separator := ","
	if e.Width() > 0 {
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
	cli.WriteTable(&text, rows)
	e.Text(cli.FitText(strings.TrimSuffix(text.String(), "\n"), e.Width()))
	return 0
}

// services returns the services of the datacenter or of one node, with their tags.
func (c *servicesCommand) services(e *cli.Env) (map[string][]string, error) {
	q := client.CatalogQuery{NodeMeta: c.meta}
	if c.node == "" {
		return e.Agent.Catalog().Services(e.Ctx, q)
	}
	node, err := e.Agent.Catalog().Node(e.Ctx, c.node, q)
	if err != nil {
		return nil, err
	}
	all := map[string][]string{}
	if node != nil {
		for _, s := range node.Services {
			all[s.Service] = append(cli.OrEmpty(all[s.Service]), s.Tags...)
		}
	}
	return all, nil
}
