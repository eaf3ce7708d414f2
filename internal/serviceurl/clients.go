package serviceurl

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"reflect"
	"slices"
	"strconv"

	"berth/internal/choice"

	"berth"
)

// otherNetwork stands for a Docker network that no instance is in. No ID begins like this.
const otherNetwork = "-"

// target is an instance at the address that one client gets for it.
type target struct {
	berth.Way
	entry   *berth.HealthEntry
	verdict choice.Verdict
}

func (s *service) target(networks string, e *berth.HealthEntry, portKnown bool) target {
	t := target{Way: s.Way(networks, e.Service, portKnown), entry: e}
	t.Address = cmp.Or(t.Address, e.Node.Address)
	return t
}

func (t target) hostPort() string { return hostPort(t.Address, t.Port) }

func hostPort(host string, port int) string {
	if port == 0 {
		return host
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// ownAddress reports whether the address is the container's rather than its host's.
func (t target) ownAddress() bool { return isOwnAddress(t.entry.Service, t.Address) }

func isOwnAddress(s *berth.ServiceInstance, address string) bool {
	for _, own := range networks(s) {
		if own.Address == address {
			return true
		}
	}
	return false
}

// strayLoopback reports whether t is a loopback address that leads the client to itself instead of to the instance.
// Nodes that have a loopback address themselves share one machine.
func (s *service) strayLoopback(networks string, t target) bool {
	elsewhere := t.entry.Node.Name != s.Node && !isLoopback(t.entry.Node.Address)
	return isLoopback(t.Address) && (networks != "" || elsewhere)
}

func isLoopback(address string) bool {
	ip, err := netip.ParseAddr(address)
	return err == nil && ip.IsLoopback()
}

// view is what DNS gives to the clients in some Docker networks.
type view struct {
	networks string
	all      []target // the candidates, at the address that an A record would have
	a, srv   []target // those that the responses have
}

func (s *service) viewFrom(networks string) *view {
	v := &view{networks: networks, all: s.choose(networks, false)}
	v.a, v.srv = judged(v.all, choice.Chosen), judged(s.choose(networks, true), choice.Chosen)
	return v
}

// clients returns the advice for containers in the instances' networks, for other containers, and for the host. Groups
// with the same advice are merged.
func (s *service) clients(host *view) []Client {
	own, others := s.advise(host), s.advise(s.viewFrom(otherNetwork))
	var list []Client
	var members [][]*berth.HealthEntry // of the networks of each of list
	var firstIDs []string              // the first of those networks
	byNetwork := s.localNetworks()
	ids := slices.Sorted(maps.Keys(byNetwork))
	for _, id := range ids[:min(len(ids), maxNetworks)] {
		c := s.advise(s.viewFrom(id))
		i := slices.IndexFunc(list, func(x Client) bool { return reflect.DeepEqual(x, c) })
		switch {
		case reflect.DeepEqual(c, others):
		case i >= 0:
			members[i] = append(members[i], byNetwork[id]...)
		default:
			list, members, firstIDs = append(list, c), append(members, byNetwork[id]), append(firstIDs, id)
		}
	}
	groups := map[string]int{} // by their instances, which may be in several networks
	for _, m := range members {
		groups[s.names(m)]++
	}
	for i, m := range members {
		list[i].Who = "containers in a Docker network with " + s.names(m)
		if groups[s.names(m)] > 1 {
			list[i].Who += " at " + networks(m[0].Service)[firstIDs[i]].Address
		}
	}
	containers := "containers"
	if len(list) > 0 {
		containers = "other containers"
	}
	if reflect.DeepEqual(own, others) {
		own.Who = "this host and its " + containers
		return append(list, own)
	}
	others.Who, own.Who = "this host's "+containers, "this host"
	return append(list, others, own)
}

// localNetworks returns the healthy instances by the Docker networks that a container of this host can share with
// them: those of this host's instances, and overlays.
func (s *service) localNetworks() map[string][]*berth.HealthEntry {
	out := map[string][]*berth.HealthEntry{}
	for _, e := range s.candidates {
		for id := range networks(e.Service) {
			if e.Node.Name == s.Node || isOverlay(e.Service, id) {
				out[id] = append(out[id], e)
			}
		}
	}
	return out
}

func where(list []target, keep func(target) bool) (out []target) {
	for _, t := range list {
		if keep(t) {
			out = append(out, t)
		}
	}
	return out
}

// distinct returns the different keys of list, in its order.
func distinct[T any, K comparable](list []T, key func(T) K) []K {
	out, seen := []K{}, map[K]bool{}
	for _, x := range list {
		if k := key(x); !seen[k] {
			out, seen[k] = append(out, k), true
		}
	}
	return out
}
