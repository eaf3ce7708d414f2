package serviceurl

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"berth"
)

const (
	useSRV    = "Use SRV records or a proxy, or publish the same fixed port on every host, with one instance on each."
	whyRandom = "Docker chose the host"
	maxMisses = 4 // wrong destinations that are spelled out
)

// RandomPorts reports whether the name has no URL only because Docker chose the host ports, which is no fault.
func (c Client) RandomPorts() bool { return strings.HasPrefix(c.Why, whyRandom) }

// choosePort sets the URL of c, or says why no port works with the name. A port works if the service has it at every
// address of the A records, and a client can know it in advance.
func (s *service) choosePort(v *view, c *Client) {
	byPort := map[int][]target{}
	for _, t := range v.a {
		byPort[t.Port] = append(byPort[t.Port], t)
	}
	commonFirst := func(a, b int) int { return cmp.Or(len(byPort[b])-len(byPort[a]), a-b) }
	fixed := distinct(where(v.a, func(t target) bool { return !t.NoPort || t.viaMesh() }), port)
	slices.SortFunc(fixed, commonFirst)
	addresses := len(distinct(v.a, address))
	everywhere := func(p int) bool { return len(distinct(byPort[p], address)) == addresses }
	i := slices.IndexFunc(fixed, everywhere)
	switch {
	case i >= 0 && fixed[i] == 0:
		c.URL = s.Name
		c.Warnings = append(c.Warnings, "The service is registered without a port, so the caller must know it.")
	case i >= 0:
		c.Port, c.URL = fixed[i], URL(s.scheme, hostPort(s.Name, fixed[i]))
		if warning := s.imbalance(v, byPort[c.Port]); warning != "" {
			c.Warnings = append(c.Warnings, warning+" "+useSRV)
		}
	case len(fixed) == 0:
		c.Why = fmt.Sprintf("%s %s, and an A record has no port. %s", whyRandom, ports(byPort), useSRV)
		c.Gateway = s.gatewayAdvice()
	default:
		c.Why = fmt.Sprintf("The instances have the %s, none of them at every address, and an A record has no port. %s",
			ports(byPort), useSRV)
		c.Warnings = append(c.Warnings, s.misses(v, fixed)...)
		c.Gateway = s.gatewayAdvice()
	}
}

// imbalance warns if the chosen port reaches only some replicas, as with -p 8080-8082:8080. The others keep their
// host's address in DNS when the one with the port stops.
func (s *service) imbalance(v *view, reached []target) string {
	some, all := len(distinct(reached, replica)), len(distinct(v.a, replica))
	url := hostPort(s.Name, reached[0].Port)
	switch {
	case some == all:
		return ""
	case some == 1:
		return fmt.Sprintf("%s sends all requests to %s, one of %d instances, and its stop is an outage.",
			url, s.names(entries(reached)), all)
	}
	return fmt.Sprintf("%s reaches only %d of %d instances. When one of them stops, the others on its host "+
		"keep the address in DNS, and requests to it are refused.", url, some, all)
}

// replica identifies the container of an instance: its ports are no replicas of each other.
func replica(t target) [2]string {
	return [2]string{t.entry.Node.Name, cmp.Or(t.entry.Service.Meta[berth.MetaContainer], t.entry.Service.ID)}
}

// misses says where requests for the name end up at the addresses at which the service lacks a port. Those that reach
// something else come first, since they do not even fail.
func (s *service) misses(v *view, ports []int) []string {
	var wrong, refused []string
	ports, _ = first(ports, maxMisses)
	for _, p := range ports {
		done := map[string]bool{} // by address
		for _, t := range v.a {
			done[t.Address] = done[t.Address] || t.Port == p
		}
		var places []string
		for _, t := range v.a {
			if done[t.Address] || p == 0 {
				continue
			}
			done[t.Address] = true
			place := t.entry.Node.Name + " (" + t.Address + ")"
			if other := s.holder(t, p); other != "" {
				wrong = append(wrong, fmt.Sprintf("On %s, %s reaches %s.", place, hostPort(s.Name, p), other))
			} else {
				places = append(places, place)
			}
		}
		if len(places) > 0 {
			refused = append(refused, fmt.Sprintf("On %s, %s is refused, unless another program has that port.",
				enumerate(first(places, 3)), hostPort(s.Name, p)))
		}
	}
	wrong, _ = first(wrong, maxMisses)
	return append(wrong, refused...)
}

// holder describes what the catalog has on a port at the address of t, or returns "".
func (s *service) holder(t target, port int) string {
	at := berth.ServiceAddress{Address: t.Address, Port: port}
	for _, other := range s.OnNode(t.entry.Node.Name) {
		registered := berth.ServiceAddress{Address: cmp.Or(other.Address, t.entry.Node.Address), Port: other.Port}
		switch {
		case registered != at && other.TaggedAddresses[berth.PublishedTag] != at:
		case protocol(other) != protocol(t.entry.Service):
		case other.Name == t.entry.Service.Name:
			return instanceName(other) + ", which is not in DNS"
		default:
			return "another service: " + other.Name
		}
	}
	return ""
}

func port(t target) int { return t.Port }

// ports returns "port 1" or "ports 1 and 2".
func ports(byPort map[int][]target) string {
	words := distinct(slices.Sorted(maps.Keys(byPort)), strconv.Itoa)
	if len(words) == 1 {
		return "port " + words[0]
	}
	return "ports " + enumerate(first(words, 3))
}
