package problems

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"berth"
	"berth/internal/serviceurl"
)

// overlap is a service with instances that DNS withholds on some hosts.
type overlap struct {
	name    string
	example string   // about the first such instance
	owner   string   // its host
	remedy  string   // for that instance
	hosts   []string // that withhold; one more than a sentence names is enough
}

// overlaps lists the services with an address that means something else on another host.
func (f *Facts) overlaps() (list []Problem) {
	bridges := indexBridges(f.Reports)
	found := map[string]*overlap{}
	for _, n := range f.Nodes {
		for _, in := range n.Services {
			atHost := in.TaggedAddresses[berth.PublishedTag] == berth.ServiceAddress{Address: n.Node.Address, Port: in.Port}
			if atHost || in.Address == n.Node.Address || in.Meta[berth.MetaSource] != berth.SourceDocker {
				continue
			}
			key := strings.ToLower(in.Name)
			for _, host := range bridges.hostsWith(in.Address) {
				o := found[key]
				if o != nil && len(o.hosts) > maxNames {
					break
				}
				asker := berth.Asker{Node: host, Bridges: f.Reports[host].Bridges}
				way := asker.Way(in, false) // an A record has no other port than the registered one
				if way.Withheld != berth.WithheldAmbiguous || o != nil && slices.Contains(o.hosts, host) {
					continue
				}
				if o == nil {
					bridge := asker.Bridges.Claiming(in, way.Address)
					o = &overlap{name: in.Name, owner: n.Node.Name, example: fmt.Sprintf(
						"its instance on %s has the address %s, which on %s belongs to the Docker network %s (%s)",
						n.Node.Name, way.Address, host, bridge.Name, bridge.Subnet)}
					o.remedy = serviceurl.Remedy(in, way, asker.Way(in, true))
					found[key] = o
				}
				o.hosts = append(o.hosts, host)
			}
		}
	}
	for _, o := range found {
		list = append(list, o.problem())
	}
	return list
}

func (o *overlap) problem() Problem {
	p := KindAddressOverlap.New(Problem{Service: o.name, Nodes: sortedSet(append(o.hosts, o.owner))}, o.name)
	p.Why = excerpt(o.example + ". DNS leaves such instances out on " + Names(sortedSet(o.hosts)))
	p.Remedy = "To reach it, " + o.remedy + ". " + p.Remedy
	return p
}

// bridgeIndex finds the hosts that have an address in a bridge's subnet, without trying each host for each instance.
type bridgeIndex struct {
	hosts   map[netip.Prefix][]string // sorted
	lengths []int                     // of the prefixes
}

func indexBridges(reports map[string]*Report) bridgeIndex {
	x := bridgeIndex{hosts: map[netip.Prefix][]string{}}
	for _, host := range slices.Sorted(maps.Keys(reports)) {
		if reports[host].Bridges == nil {
			continue
		}
		for _, b := range reports[host].Bridges.List {
			x.hosts[b.Subnet] = append(x.hosts[b.Subnet], host)
			if !slices.Contains(x.lengths, b.Subnet.Bits()) {
				x.lengths = append(x.lengths, b.Subnet.Bits())
			}
		}
	}
	return x
}

func (x bridgeIndex) hostsWith(address string) (hosts []string) {
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return nil
	}
	for _, bits := range x.lengths {
		if subnet, err := ip.Prefix(bits); err == nil {
			hosts = append(hosts, x.hosts[subnet]...)
		}
	}
	return hosts
}
