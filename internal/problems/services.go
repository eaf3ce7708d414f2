package problems

import (
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/internal/text/plain"
)

// serviceProblems lists the services whose own checks fail. Degraded and down share an ID, so
// that getting worse does not look like the end of a problem.
func (c *catalog) serviceProblems() (list []Problem) {
	for _, s := range c.services {
		failures, state := s.failed, "fail"
		if len(failures) == 0 {
			failures, state = s.warned, "warn"
		}
		if len(failures) == 0 {
			continue
		}
		slices.SortStableFunc(failures, func(a, b failure) int { return a.since().Compare(b.since()) })
		var nodes []string
		for _, f := range failures {
			nodes = append(nodes, f.node)
		}
		p := Problem{
			ID: newID("service", s.Name), Kind: KindServiceDegraded, Severity: Warning,
			Service: s.Name, Nodes: sortedSet(nodes), Since: failures[0].since(),
			What: s.Name + " is degraded",
			Remedy: fmt.Sprintf("Repair the instances: `berth instances %s` lists them. "+
				"`berth drain` takes one out of use on purpose.", plain.Operand(s.Name)),
		}
		share := "its only instance"
		if all := s.Healthy + s.Failing + s.Drained; all > 1 {
			share = fmt.Sprintf("%d of %d instances", len(failures), all)
		}
		p.Why = fmt.Sprintf("checks %s for %s, on %s. %s", state, share, Names(p.Nodes), failures[0].output())
		if s.Down {
			p.Kind, p.Severity, p.Down = KindServiceDown, Critical, []string{s.Name}
			p.What = s.Name + " is down: no instance is healthy"
			p.Since = failures[len(failures)-1].since()
		}
		list = append(list, p)
	}
	return list
}

func (c *catalog) crashes() (list []Problem) {
	for node, r := range c.Reports {
		for _, crash := range r.Crashes {
			list = append(list, c.crash(node, crash))
		}
	}
	return list
}

func (c *catalog) crash(node string, crash Crash) Problem {
	p := Problem{
		ID: crash.ID(node), Kind: KindCrash, Severity: Warning, Node: node,
		Container: crash.Container, Since: crash.Since.UTC(),
		ExitCode: &crash.ExitCode, Dismissible: true,
		What: fmt.Sprintf("Container %s crashed on %s", crash.Container, node),
		Why:  "it " + crash.Cause(),
	}
	var services []*service
	for _, name := range crash.Services {
		services = append(services, c.service(name))
	}
	if len(services) > 0 {
		p.Service = services[0].Name
	}
	p.markDown(services)
	if crash.Count > 1 && crash.StartError == "" {
		p.Why += fmt.Sprintf(", and has crashed %d times", crash.Count)
	}
	if crash.Running {
		p.Why += "; its restart policy has started it again"
	}
	switch {
	case crash.StartError != "":
		p.What = fmt.Sprintf("Container %s failed to start on %s", crash.Container, node)
		p.Remedy = "Repair what Docker's error names. "
	case crash.OOM:
		p.Remedy = "Give it more memory, or find what uses so much. "
	case !crash.AutoRemove:
		p.Remedy = fmt.Sprintf("Read `docker logs %s` on that host. ", plain.Operand(crash.Container))
	}
	p.Remedy += fmt.Sprintf("Start or replace the container, or run `berth doctor -dismiss %s`.", p.ID)
	return p
}

// markDown makes the problem an outage if one of the affected services is down.
func (p *Problem) markDown(affected []*service) {
	for _, s := range affected {
		if s.Down {
			p.Down, p.Severity = append(p.Down, s.Name), Critical
		}
	}
	p.Down = sortedSet(p.Down)
}

// hostProblems lists the hosts that are silent or fail a check of their own. Each explains all
// instances on it.
func (c *catalog) hostProblems() (list []Problem) {
	for _, h := range c.hosts {
		p := Problem{
			ID: newID("host", h.node), Kind: KindHostCheck, Severity: Warning,
			Node: h.node, Since: h.since(),
			What:   "A check of host " + h.node + " does not pass",
			Why:    h.output(),
			Remedy: "Repair the host. While the check is critical, DNS leaves out its instances.",
		}
		if h.check.CheckID == berth.NodeHealthCheckID {
			p.Kind, p.Severity = KindHostSilent, Critical
			p.What = "Host " + h.node + " does not answer"
			p.Why = "its agent answers no other agent" + c.effectOnQuorum(h.node)
			p.Remedy = fmt.Sprintf("Start the host or its agent, or repair its network. "+
				"If it is gone for good, run `berth force-leave %s`.", plain.Operand(h.node))
			if !c.isMember(h.node) {
				p.Why = "it is in the catalog, but not in gossip" + c.effectOnQuorum(h.node)
				p.Remedy += " After a restore into a new cluster, its agent needs that cluster's " +
					"encrypt key, datacenter and retry_join. During `berth migrate`, a host that runs Consul needs nothing."
			}
		}
		p.markDown(h.services)
		list = append(list, p)
	}
	return list
}

const collisionRemedy = "Give the container a SERVICE_NAME of its own, or SERVICE_IGNORE=true. " +
	"With registrator.explicit: true a host registers only labelled containers."

// collisions lists unlabelled containers whose default name means something else already.
func (c *catalog) collisions() (list []Problem) {
	named := map[string][]string{} // service -> nodes that have named it on purpose
	for key, s := range c.services {
		named[key] = s.notDocker
	}
	for node, r := range c.Reports {
		for _, name := range r.Labelled {
			key := strings.ToLower(name)
			named[key] = append(named[key], node)
		}
	}
	seen := map[string]bool{}
	for node, r := range c.Reports {
		for _, u := range r.Implicit {
			p := Problem{
				ID: newID("collision", node, u.Container), Kind: KindNameCollision, Severity: Warning,
				Node: node, Service: u.Service, Container: u.Container, Remedy: collisionRemedy,
				Nodes: sortedSet(named[strings.ToLower(u.Service)]),
			}
			switch {
			case seen[p.ID]:
				continue
			case len(p.Nodes) > 0:
				p.What = fmt.Sprintf("The unlabelled container %s has joined the service %s",
					u.Container, u.Service)
				p.Why = "its default name is that of a service on " + Names(p.Nodes) +
					", so it gets a share of that service's clients"
			case u.Hides != "":
				p.What = fmt.Sprintf("The unlabelled container %s hides %s", u.Container, u.Hides)
				p.Why = "the short name " + u.Service + " now leads to the container, on every host"
			default:
				continue
			}
			seen[p.ID] = true
			list = append(list, p)
		}
	}
	return list
}
