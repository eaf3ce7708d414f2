package problems

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/internal/choice"
	"berth/internal/proxied"
	"berth/internal/text/plain"
)

// cause is what has to be repaired. All instances with the same cause share one problem.
type cause struct{ in, node, name string }

// The values of cause.in.
const (
	inHost      = "host"
	inContainer = "container" // name is its ID
	inService   = "service"
	inAddress   = "address"
	inNetwork   = "network" // name is the container that owns it
	inProxy     = "proxy"
	inInstance  = "instance" // name is the target of alias checks, which has no problem of its own
)

// LostAddress begins the output of a container's check if its host has lost the instance's address. The remedy follows.
const LostAddress = "this host has lost "

// NetworkOwner begins that output if the container has lost the network of another one. That one's name follows.
const NetworkOwner = "network owner "

// noFault is the cause of an instance that is drained, starts or stops.
var noFault = cause{}

func newCause(in, node, name string) cause {
	return cause{in, strings.ToLower(node), strings.ToLower(name)}
}

func ownChecks(s *service) cause { return newCause(inService, "", s.Name) }

// container is the same for all instances that have one result of one container.
func (in *instance) container() cause {
	return newCause(inContainer, in.Node.Name, cmp.Or(in.Service.Meta[berth.MetaContainer], in.Service.ID)+in.Cause.Output)
}

// proxyName returns that of the proxy's container which fails the instance, or "".
func (in *instance) proxyName() string {
	if !proxied.ChecksProxy(in.Cause) {
		return ""
	}
	name, _, _ := strings.Cut(in.Cause.Notes, " ")
	return name
}

// index lets causeOf find an instance. A container's host names follow its first service, or else the first of them. Its other
// services keep their own problems, which alert rules select by name.
func (c *catalog) index(in *instance) {
	c.troubled[newCause(inInstance, in.Node.Name, in.Service.ID)] = in
	if !choice.IsContainerState(in.Cause) {
		return
	}
	if first := c.troubled[in.container()]; first == nil || proxied.Is(first.Service.Meta) && !proxied.Is(in.Service.Meta) {
		c.troubled[in.container()] = in
	}
}

// causeOf follows an instance's checks to their cause. followers are the instances that have led here.
func (c *catalog) causeOf(in *instance, followers []*instance) cause {
	node, id := in.Node.Name, in.Service.Meta[berth.MetaContainer]
	crash := c.findCrash(node, func(x Crash) bool { return id != "" && strings.HasPrefix(x.ContainerID, id) })
	switch {
	case in.State == choice.Drained:
		return noFault
	case in.Cause.ServiceID == "":
		return newCause(inHost, node, "")
	case in.State != choice.Up && crash != noFault:
		return crash
	case in.State != choice.Up && in.State != choice.Failing:
		return noFault
	case choice.IsContainerState(in.Cause) && strings.HasPrefix(in.Cause.Output, LostAddress):
		return newCause(inAddress, node, "")
	case choice.IsContainerState(in.Cause) && strings.HasPrefix(in.Cause.Output, NetworkOwner):
		owner, _, _ := strings.Cut(strings.TrimPrefix(in.Cause.Output, NetworkOwner), " ")
		crash = c.findCrash(node, func(x Crash) bool { return x.Container == owner && !x.Running })
		return cmp.Or(crash, newCause(inNetwork, node, owner))
	case slices.Contains(followers, in): // aliases of each other
	case proxied.ChecksProxy(in.Cause):
		return c.causeOfProxy(in, append(followers, in))
	case in.Cause.Type == berth.CheckAlias:
		return c.causeOfAlias(in, in.Cause, append(followers, in))
	case proxied.Is(in.Service.Meta) && choice.IsContainerState(in.Cause) && c.troubled[in.container()] != in:
		return c.causeOf(c.troubled[in.container()], followers)
	}
	return ownChecks(in.of)
}

func (c *catalog) findCrash(node string, match func(Crash) bool) cause {
	if r := c.Reports[node]; r != nil {
		if i := slices.IndexFunc(r.Crashes, match); i >= 0 {
			return newCause(inContainer, node, r.Crashes[i].ContainerID)
		}
	}
	return noFault
}

// causeOfProxy prefers a problem that the proxy has anyway: its crash, or that of its service.
func (c *catalog) causeOfProxy(in *instance, followers []*instance) cause {
	why := c.findCrash(in.Node.Name, func(x Crash) bool { return x.Container == in.proxyName() })
	for _, check := range in.Checks {
		if check.CheckID == proxied.ServiceCheckID(check.ServiceID) {
			why = cmp.Or(why, c.causeOfAlias(in, check, followers))
		}
	}
	return cmp.Or(why, newCause(inProxy, in.Node.Name, "")) // not by name, which a route that began after the stop lacks
}

func (c *catalog) causeOfAlias(in *instance, alias *berth.Check, followers []*instance) (why cause) {
	node, id := cmp.Or(alias.Definition.AliasNode, in.Node.Name), alias.Definition.AliasService
	target := newCause(inInstance, node, id)
	host := slices.IndexFunc(c.hosts, func(h failure) bool { return strings.EqualFold(h.node, node) })
	reaped := host >= 0 && c.hosts[host].check.CheckID == berth.NodeHealthCheckID && !c.isMember(c.hosts[host].node)
	switch {
	case c.troubled[target] != nil:
		why = c.causeOf(c.troubled[target], followers)
	case slices.ContainsFunc(c.Findings, func(f Finding) bool { return f.Kind == KindHostMissing && strings.EqualFold(f.Node, node) }):
		why = newCause(inHost, node, "")
	case id != "" && !reaped:
		why = c.findCrash(node, func(x Crash) bool { return strings.HasPrefix(id, node+":"+x.Container+":") })
	case alias.Definition.AliasNode == "": // an agent before 0.6.0 does not say what the check follows
		target = ownChecks(in.of)
	case host >= 0:
		why = newCause(inHost, node, "")
	}
	if in.Service.Meta[berth.MetaSource] == berth.SourceDocker { // a host name starts, stops and is drained with its service
		return why
	}
	return cmp.Or(why, target)
}

// takenDown returns the services of which the cause keeps an instance out of DNS.
func (c *catalog) takenDown(why cause) (list []*service) {
	for _, in := range c.affected[why] {
		if in.State != choice.Up {
			list = append(list, in.of)
		}
	}
	return list
}

// sharedProblems lists the causes that fail instances, and have no other problem.
func (c *catalog) sharedProblems() (list []Problem) {
	for why, all := range c.affected {
		each := func(text func(*instance) string) []string { return sortedSet(plain.Each(all, text)) }
		direct := func(in *instance) bool { return strings.EqualFold(in.Cause.Definition.AliasService, why.name) }
		nearest := all[max(0, slices.IndexFunc(all, direct))]
		f := failure{nearest.Node.Name, nearest.Cause}
		p := Problem{Service: nearest.of.Name, Since: f.since(), Why: f.output()}
		names := p.Service // ACLs may hide the others
		if more := len(each(func(in *instance) string { return in.of.Name })) - 1; more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		switch why.in {
		case inProxy:
			proxies := strings.TrimPrefix(Names(each((*instance).proxyName)), ", ")
			p.Node, p.What = f.node, fmt.Sprintf("The proxy %s does not serve %s", strings.TrimSpace(proxies+" on "+f.node), names)
			p.Remedy = "Start or repair the proxy on that host. Its names then return by themselves."
		case inAddress:
			p.Node, p.What = f.node, fmt.Sprintf("Host %s has lost the address of %s", f.node, names)
			p.Why = "no interface has the address, and no other host answers at it"
			p.Remedy = "On " + f.node + ": " + excerpt(f.check.Output) + "."
		case inNetwork:
			p.Node, p.What = f.node, fmt.Sprintf("The container %s on %s provides no network for %s", excerpt(why.name), f.node, names)
			p.Remedy = "Make sure that it runs in a network. Then restart the containers that share it. If it was removed, recreate them all."
		case inInstance:
			state := choice.State("missing or not healthy")
			if target := c.troubled[why]; target != nil {
				state = target.State
			}
			p.What = fmt.Sprintf("%s is %s, and the checks of %s follow it", excerpt(cmp.Or(why.name, why.node)), state, names)
			p.Remedy = "Bring it back, or correct alias_service and alias_node of those checks."
		default:
			continue
		}
		p.Nodes = each(func(in *instance) string { return in.Node.Name })
		kind := KindServiceDegraded
		if p.markDown(c.takenDown(why)); len(p.Down) > 0 {
			kind = KindServiceDown
		}
		list = append(list, kind.New(p, why.in, why.node, why.name))
	}
	return list
}
