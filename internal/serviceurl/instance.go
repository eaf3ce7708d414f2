package serviceurl

import (
	"cmp"
	"slices"
	"strings"

	"berth/internal/choice"
	"berth/internal/proxied"

	"berth"
)

// Instance is one instance, and where this host's own programs find it.
type Instance struct {
	ID        string
	Name      string // of its container; the ID if it has none
	Node      string
	Container string `json:",omitempty"` // first 12 characters of its ID
	Status    string // passing, warning, critical, maintenance or unknown
	Unhealthy string `json:",omitempty"` // why its checks keep it out of DNS
	Protocol  string // tcp, udp or sctp
	Routes    []Route

	ContainerName string `json:",omitempty"` // as Docker spells it, where Name is spelt as in DNS

	// These are those of choice.Assessment.
	State           choice.State `json:",omitempty"`
	Verdict, Reason string       `json:",omitempty"`
}

// Route is an address of an instance. The first is that of its SRV record. There is a second one if its A record has
// another address.
type Route struct {
	Address string // host:port, or only the host if the instance has no port
	ByName  bool   `json:",omitempty"` // requests for the URL of this host's programs go here
	Avoid   string `json:",omitempty"` // why nothing may connect to it from this host
	Refused string // the likely cause if a connection is refused
	Silent  string // the likely cause if a connection times out or has no route
}

func (s *service) instance(e *berth.HealthEntry, host *view, advice Client) Instance {
	in := Instance{
		ID: e.Service.ID, Name: instanceName(e.Service), Node: e.Node.Name, Status: e.Status(),
		Container: e.Service.Meta[berth.MetaContainer], ContainerName: e.Service.ContainerName(), Protocol: protocol(e.Service),
	}
	a := s.assessed[e]
	in.State, in.Verdict, in.Reason = a.State, a.Verdict.Name(), a.Reason
	if a.State != choice.Up || a.Verdict.Unrouted() {
		in.Unhealthy = a.Reason
	}
	switch {
	case slices.ContainsFunc(e.Checks, choice.IsMaintenance):
		in.Status = berth.StatusMaint
	case a.State == choice.Lost, a.State == choice.Up && s.Rules.Suspect.Has(e.Node.Name):
		in.Status, in.Unhealthy = berth.StatusCritical, cmp.Or(in.Unhealthy, choice.TextLost)
	}
	given := slices.ContainsFunc(host.srv, func(t target) bool { return t.entry == e })
	if s.lastKnown() && s.Rules.Health(e) == choice.Healthy {
		in.Status = "unknown"
	}
	in.Unhealthy = cmp.Or(in.Unhealthy, proxied.WhyUnproven(e))
	if given { // for lack of a better one
		in.Unhealthy = ""
	}
	bySRV, byA := s.target("", e, true), s.target("", e, false)
	in.Routes = []Route{s.route(bySRV)}
	if byA.hostPort() != bySRV.hostPort() {
		in.Routes = append(in.Routes, s.route(byA))
	}
	inA := slices.ContainsFunc(host.a, func(t target) bool { return t.entry == e })
	in.Routes[len(in.Routes)-1].ByName = inA && advice.URL != "" && byA.Port == advice.Port
	return in
}

func (s *service) route(t target) Route {
	node := t.entry.Node.Name
	r := Route{
		Address: t.hostPort(),
		Refused: "nothing listens on this port, or a firewall rejects the connection",
		Silent:  "a firewall drops the packets, or " + node + " is down",
	}
	if t.entry.Service.Meta[berth.MetaContainer] != "" {
		r.Refused = "the program in the container does not listen on this port, or listens on 127.0.0.1 only"
		if t.onlyIPv6() {
			r.Refused += "; in a Docker network with IPv6, it has to listen on :: and not on 0.0.0.0"
			r.Silent += "; unless the container's network has IPv6, that host's firewall has to admit the port as input: " +
				"`berth host doctor` on " + node + " prints the rule"
		}
	}
	if s.proxied {
		r.Refused = "the proxy of " + node + " does not listen on this port, or a firewall rejects the connection"
	}
	switch {
	case t.Withheld != "":
		r.Avoid = "the address " + string(t.Withheld)
	case s.strayLoopback("", t):
		r.Avoid = "a loopback address leads to this host, not to " + node
	case t.Port == 0:
		r.Avoid = "it is registered without a port"
	case t.viaMesh():
		r.Refused = "Swarm's routing mesh does not forward this port, as on a kernel without IPVS, or no task " +
			"listens behind it; publish the port with mode=host to bypass the mesh"
		r.Silent += ", or Swarm's routing mesh does not reach the task (it needs 4789/udp between the nodes)"
	case t.ownAddress() && node == s.Node:
		r.Silent = "a host cannot reach its own macvlan or ipvlan containers, nor those of a rootless engine; " +
			"call it from another host, or publish the port on a bridge network"
	case t.ownAddress():
		r.Silent = "this is a container's address in a Docker network of " + node + ", which is not routed to this " +
			"host or which Docker's firewall protects; " + s.remedy(t)
	}
	return r
}

// instanceName is the name of the instance's container as DNS has it, or else its ID.
func instanceName(s *berth.ServiceInstance) string {
	for name := range s.DNSNames() {
		if container, ok := strings.CutSuffix(name, ".container"); ok {
			return container
		}
	}
	return s.ID
}

func protocol(s *berth.ServiceInstance) string {
	if slices.Contains(s.Tags, "udp") { // all that registrator's own instances have
		return cmp.Or(s.Meta[berth.MetaProto], "udp")
	}
	return cmp.Or(s.Meta[berth.MetaProto], "tcp")
}

// networks returns the container's own address in each of its Docker networks, by the network's ID.
func networks(s *berth.ServiceInstance) map[string]berth.ServiceAddress {
	out := map[string]berth.ServiceAddress{}
	for tag, own := range s.TaggedAddresses {
		if id, ok := strings.CutPrefix(tag, berth.NetworkTag("")); ok && id != "" {
			out[id] = own
		}
	}
	return out
}

// listenPort is the port on which the program listens, as far as the catalog knows it.
func listenPort(s *berth.ServiceInstance) int {
	for _, own := range networks(s) {
		return own.Port // the same in all networks
	}
	return s.Port
}
