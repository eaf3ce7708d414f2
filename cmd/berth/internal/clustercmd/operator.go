package clustercmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"berth"
	"berth/cmd/berth/internal/cli"
)

var operatorSpecs = []cli.Spec{
	{Name: "operator raft list-peers", Synopsis: "List the raft peers", New: func() cli.Action { return new(listPeers) }},
	{Name: "operator raft remove-peer", Synopsis: "Remove a raft peer", New: func() cli.Action { return new(removePeer) }},
	{Name: "operator raft transfer-leader", Synopsis: "Make another server the leader", New: func() cli.Action { return new(transferLeader) }},
	verifySpec,
	federationAcceptSpec,
	certificatesListSpec, certificatesEnableSpec,
	{Name: "operator usage instances", Synopsis: "Count services and instances", New: func() cli.Action { return new(usageCommand) }},
}

type listPeers struct{}

func (c *listPeers) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.Bool("detailed", false, "accepted; everything is shown")
}

func (c *listPeers) Run(e *cli.Env, _ []string) int {
	conf, err := e.Agent.Operator().RaftConfiguration(e.Ctx)
	if err != nil {
		return e.Errorf("Error getting peers: %v", err)
	}
	e.Result(conf.Servers)
	e.Table(peerRows(conf.Servers))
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

func (c *removePeer) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.StringVar(&c.address, "address", "", "address of the server, host:port")
	f.StringVar(&c.id, "id", "", "ID of the server")
}

func (c *removePeer) Run(e *cli.Env, _ []string) int {
	if (c.address == "") == (c.id == "") {
		return e.Errorf("Error removing peer: give either -address or -id")
	}
	if err := e.Agent.Operator().RemovePeer(e.Ctx, c.address, c.id); err != nil {
		return e.Errorf("Error removing peer: %v", err)
	}
	if c.id != "" {
		e.Printf("Removed peer with id %q", c.id)
	} else {
		e.Printf("Removed peer with address %q", c.address)
	}
	return 0
}

type transferLeader struct {
	id string
}

func (c *transferLeader) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.StringVar(&c.id, "id", "", "ID of the server to lead; empty lets raft choose")
}

func (c *transferLeader) Run(e *cli.Env, _ []string) int {
	out, err := e.Agent.Operator().TransferLeader(e.Ctx, c.id)
	if err != nil {
		return e.Errorf("Error transferring leadership: %v", err)
	}
	if !out.Success {
		return e.Errorf("Error transferring leadership: the server refused")
	}
	e.Printf("Success")
	return 0
}

type usageCommand struct {
	all bool
}

func (c *usageCommand) Flags(f *cli.FlagSet) {
	f.Server()
	f.Formats()
	f.BoolVar(&c.all, "all-datacenters", false, "count in all datacenters")
	f.Bool("billable", false, "accepted; every instance is an ordinary one")
	f.Bool("connect", false, "accepted; there is no service mesh")
}

func (c *usageCommand) Run(e *cli.Env, _ []string) int {
	out, err := e.Agent.Operator().Usage(e.Ctx, c.all)
	if err != nil {
		return e.Errorf("Error fetching usage: %v", err)
	}
	var usage map[string]berth.Usage
	if out.Usage != nil {
		usage = map[string]berth.Usage{}
	}
	for dc, u := range out.Usage { // without the counts of the service mesh
		usage[dc] = berth.Usage{Nodes: u.Nodes, Services: u.Services, ServiceInstances: u.ServiceInstances}
	}
	e.Result(usage)
	rows := [][]string{{"Datacenter", "Nodes", "Services", "Service instances"}}
	var sum berth.Usage
	for _, dc := range slices.Sorted(maps.Keys(usage)) {
		u := usage[dc]
		sum.Nodes, sum.Services, sum.ServiceInstances = sum.Nodes+u.Nodes, sum.Services+u.Services, sum.ServiceInstances+u.ServiceInstances
		rows = append(rows, usageRow(dc, u))
	}
	e.Table(append(rows, usageRow("Total", sum)))
	return 0
}

func usageRow(name string, u berth.Usage) []string {
	return []string{name, fmt.Sprint(u.Nodes), fmt.Sprint(u.Services), fmt.Sprint(u.ServiceInstances)}
}
