package membership

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"berth"
	"berth/store/gossip"
	"berth/store/member"
)

// Datacenters lists those that this agent itself knows.
func (c *Cluster) Datacenters() []string {
	byDC := map[string][]float64{}
	for name, dc := range c.Federation() {
		for _, srv := range dc {
			byDC[name] = append(byDC[name], c.wanDistance(srv.Name+"."+name))
		}
	}
	delete(byDC, c.Datacenter)
	names := make([]string, 0, len(byDC))
	for dc, ds := range byDC {
		slices.Sort(ds)
		names = append(names, dc)
	}
	slices.SortFunc(names, func(a, b string) int {
		da, db := byDC[a][len(byDC[a])/2], byDC[b][len(byDC[b])/2]
		return cmp.Or(cmp.Compare(da, db), strings.Compare(a, b))
	})
	return append([]string{c.Datacenter}, names...)
}

// wanDistance is the estimated round-trip time to a WAN member in seconds; infinite when there
// is no estimate.
func (c *Cluster) wanDistance(member string) float64 {
	d, ok := gossip.Distance(c.WAN.Coordinate(), c.WAN.MemberCoordinate(member))
	if !ok {
		return math.Inf(1)
	}
	return d.Seconds()
}

// DatacenterCoordinates returns the positions of all datacenters' servers in the WAN.
func (c *Cluster) DatacenterCoordinates() []berth.DatacenterCoordinates {
	if c.WAN == nil {
		return nil
	}
	byDC := map[string][]berth.NodeCoordinate{}
	for _, m := range c.WAN.Members() {
		srv, ok := member.ParseServer(m)
		if !ok || m.Status == berth.MemberLeft {
			continue
		}
		if c := c.WAN.MemberCoordinate(m.Name); c != nil {
			byDC[srv.Datacenter] = append(byDC[srv.Datacenter], berth.NodeCoordinate{Node: srv.Name, Coord: c})
		}
	}
	var out []berth.DatacenterCoordinates
	for dc, cs := range byDC {
		out = append(out, berth.DatacenterCoordinates{Datacenter: dc, AreaID: "wan", Coordinates: cs})
	}
	slices.SortFunc(out, func(a, b berth.DatacenterCoordinates) int { return strings.Compare(a.Datacenter, b.Datacenter) })
	return out
}
