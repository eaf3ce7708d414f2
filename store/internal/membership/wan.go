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
func (d *Directory) Datacenters() []string {
	byDC := map[string][]float64{}
	for name, dc := range d.Federation() {
		for _, srv := range dc {
			byDC[name] = append(byDC[name], d.wanDistance(srv.Name+"."+name))
		}
	}
	delete(byDC, d.cfg.Self.Datacenter)
	names := make([]string, 0, len(byDC))
	for dc, ds := range byDC {
		slices.Sort(ds)
		names = append(names, dc)
	}
	slices.SortFunc(names, func(a, b string) int {
		da, db := byDC[a][len(byDC[a])/2], byDC[b][len(byDC[b])/2]
		return cmp.Or(cmp.Compare(da, db), strings.Compare(a, b))
	})
	return append([]string{d.cfg.Self.Datacenter}, names...)
}

// wanDistance is the estimated round-trip time to a WAN member in seconds; infinite when there
// is no estimate.
func (d *Directory) wanDistance(member string) float64 {
	rtt, ok := gossip.Distance(d.WAN.Coordinate(), d.WAN.MemberCoordinate(member))
	if !ok {
		return math.Inf(1)
	}
	return rtt.Seconds()
}

// DatacenterCoordinates returns the positions of all datacenters' servers in the WAN.
func (d *Directory) DatacenterCoordinates() []berth.DatacenterCoordinates {
	if d.WAN == nil {
		return nil
	}
	byDC := map[string][]berth.NodeCoordinate{}
	for _, m := range d.WAN.Members() {
		srv, ok := member.ParseServer(m)
		if !ok || m.Status == berth.MemberLeft {
			continue
		}
		if c := d.WAN.MemberCoordinate(m.Name); c != nil {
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
