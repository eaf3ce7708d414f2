package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"berth"
	"berth/internal/client"
)

var operatorSpecs = []spec{
	{name: "operator raft list-peers", synopsis: "List the raft peers", make: func() action { return new(listPeers) }},
	{name: "operator raft remove-peer", synopsis: "Remove a raft peer", make: func() action { return new(removePeer) }},
	{name: "operator raft transfer-leader", synopsis: "Make another server the leader", make: func() action { return new(transferLeader) }},
	verifySpec,
	federationAcceptSpec,
	certificatesListSpec, certificatesEnableSpec,
	{name: "operator usage instances", synopsis: "Count services and instances", make: func() action { return new(usageCommand) }},
}

type listPeers struct{}

func (c *listPeers) flags(f *flagSet) {
	f.server()
	f.formats()
	f.Bool("detailed", false, "accepted; everything is shown")
}

func (c *listPeers) run(e *env, _ []string) int {
	var conf struct{ Servers []berth.Server }
	if err := e.agent.Get(e.ctx, "/v1/operator/raft/configuration", nil, &conf); err != nil {
		return e.errorf("Error getting peers: %v", err)
	}
	e.result(conf.Servers)
	e.table(peerRows(conf.Servers))
	return 0
}

func peerRows(servers []berth.Server) [][]string {
	var lead uint64
	for _, s := range servers {
		if s.Leader {
			lead = s.LastIndex
		}
	}
	rows := [][]string{{"Node", "ID", "Address", "State", "Voter", "RaftProtocol", "Commit Index", "Trails Leader By"}}
	for _, s := range servers {
		state, trails := "follower", "-"
		switch {
		case s.Leader:
			state = "leader"
		case lead >= s.LastIndex && s.LastIndex > 0:
			n := lead - s.LastIndex
			trails = fmt.Sprintf("%d commits", n)
			if n == 1 {
				trails = "1 commit"
			}
		}
		rows = append(rows, []string{
			s.Node, s.ID, s.Address, state, fmt.Sprint(s.Voter), cmp.Or(s.ProtocolVersion, "3"), fmt.Sprint(s.LastIndex), trails,
		})
	}
	return rows
}

type removePeer struct {
	address, id string
}

func (c *removePeer) flags(f *flagSet) {
	f.http()
	f.StringVar(&c.address, "address", "", "address of the server, host:port")
	f.StringVar(&c.id, "id", "", "ID of the server")
}

func (c *removePeer) run(e *env, _ []string) int {
	if (c.address == "") == (c.id == "") {
		return e.errorf("Error removing peer: give either -address or -id")
	}
	if err := e.agent.Call(e.ctx, "DELETE", "/v1/operator/raft/peer", client.Query("address", c.address, "id", c.id), nil, nil); err != nil {
		return e.errorf("Error removing peer: %v", err)
	}
	if c.id != "" {
		e.printf("Removed peer with id %q", c.id)
	} else {
		e.printf("Removed peer with address %q", c.address)
	}
	return 0
}

type transferLeader struct {
	id string
}

func (c *transferLeader) flags(f *flagSet) {
	f.http()
	f.StringVar(&c.id, "id", "", "ID of the server to lead; empty lets raft choose")
}

func (c *transferLeader) run(e *env, _ []string) int {
	var out struct{ Success bool }
	if err := e.agent.Call(e.ctx, "POST", "/v1/operator/raft/transfer-leader", client.Query("id", c.id), nil, &out); err != nil {
		return e.errorf("Error transferring leadership: %v", err)
	}
	if !out.Success {
		return e.errorf("Error transferring leadership: the server refused")
	}
	e.printf("Success")
	return 0
}

type usageCommand struct {
	all bool
}

func (c *usageCommand) flags(f *flagSet) {
	f.server()
	f.formats()
	f.BoolVar(&c.all, "all-datacenters", false, "count in all datacenters")
	f.Bool("billable", false, "accepted; every instance is an ordinary one")
	f.Bool("connect", false, "accepted; there is no service mesh")
}

func (c *usageCommand) run(e *env, _ []string) int {
	q := client.Query()
	if c.all {
		q.Set("global", "")
	}
	var out struct{ Usage map[string]berth.Usage }
	if err := e.agent.Get(e.ctx, "/v1/operator/usage", q, &out); err != nil {
		return e.errorf("Error fetching usage: %v", err)
	}
	e.result(out.Usage)
	rows := [][]string{{"Datacenter", "Nodes", "Services", "Service instances"}}
	var sum berth.Usage
	for _, dc := range slices.Sorted(maps.Keys(out.Usage)) {
		u := out.Usage[dc]
		sum.Nodes, sum.Services, sum.ServiceInstances = sum.Nodes+u.Nodes, sum.Services+u.Services, sum.ServiceInstances+u.ServiceInstances
		rows = append(rows, usageRow(dc, u))
	}
	e.table(append(rows, usageRow("Total", sum)))
	return 0
}

func usageRow(name string, u berth.Usage) []string {
	return []string{name, fmt.Sprint(u.Nodes), fmt.Sprint(u.Services), fmt.Sprint(u.ServiceInstances)}
}
