package clustercmd

import (
	"math"
	"strings"
	"time"

	"berth"
	"berth/cmd/berth/internal/cli"
)

var rttSpecs = []cli.Spec{{
	Name: "rtt", Args: "NODE1 [NODE2]", Synopsis: "Estimate the round-trip time between two nodes",
	Literal: twoNodes,
	Help:    "NODE2 is by default this agent's node. With -wan the nodes are servers, written as name.datacenter.",
	New:     func() cli.Action { return new(rttCommand) },
}}

type rttCommand struct {
	wan bool
}

func (c *rttCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.Formats()
	f.BoolVar(&c.wan, "wan", false, "between servers of datacenters")
}

func (c *rttCommand) Run(e *cli.Env, args []string) int {
	if len(args) < 1 || len(args) > 2 {
		return e.Errorf("Error: rtt needs one or two node names")
	}
	if len(args) == 1 {
		self, err := e.Agent.Agent().Self(e.Ctx)
		if err != nil {
			return e.Errorf("Error: unable to look up this agent's node: %v", err)
		}
		own := self.Config.NodeName
		if c.wan {
			own += "." + self.Config.Datacenter
		}
		args = append(args, own)
	}
	known, err := c.coordinates(e)
	if err != nil {
		return e.Errorf("Error getting coordinates: %v", err)
	}
	pool := "LAN"
	if c.wan {
		pool = "WAN"
	}
	for _, name := range args {
		if known[name] == nil {
			return e.Errorf("Error: could not find a coordinate for node %q", name)
		}
	}
	d := distance(known[args[0]], known[args[1]])
	e.Result(map[string]any{"From": args[0], "To": args[1], "Milliseconds": d.Seconds() * 1000, "Pool": pool})
	e.Printf("Estimated %s <-> %s rtt: %.3f ms (using %s coordinates)", args[0], args[1], float64(d)/float64(time.Millisecond), pool)
	return 0
}

// coordinates returns the coordinates of all nodes by name, in the WAN by name.datacenter.
func (c *rttCommand) coordinates(e *cli.Env) (map[string]*berth.Coordinate, error) {
	known := map[string]*berth.Coordinate{}
	if !c.wan {
		nodes, err := e.Agent.Catalog().Coordinates(e.Ctx)
		if err != nil {
			return nil, err
		}
		for _, n := range nodes {
			known[n.Node] = n.Coord
		}
		return known, nil
	}
	dcs, err := e.Agent.Catalog().WANCoordinates(e.Ctx)
	if err != nil {
		return nil, err
	}
	for _, dc := range dcs {
		for _, n := range dc.Coordinates {
			known[strings.TrimSuffix(n.Node, "."+dc.Datacenter)+"."+dc.Datacenter] = n.Coord
		}
	}
	return known, nil
}

// distance estimates a round-trip time as Vivaldi does: the distance of the vectors plus both heights and,
// unless the result is negative, both adjustments.
func distance(a, b *berth.Coordinate) time.Duration {
	sum := 0.0
	for i := range min(len(a.Vec), len(b.Vec)) {
		sum += (a.Vec[i] - b.Vec[i]) * (a.Vec[i] - b.Vec[i])
	}
	d := math.Sqrt(sum) + a.Height + b.Height
	if adjusted := d + a.Adjustment + b.Adjustment; adjusted > 0 {
		d = adjusted
	}
	return time.Duration(d * float64(time.Second))
}

// twoNodes is a cli.Spec.Literal.
func twoNodes(f *cli.FlagSet, words []string) bool {
	return len(words) == 2 && f.Closest(words[1]) == ""
}
