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
		failures := s.failed
		if len(failures) == 0 {
			failures = s.warned
		}
		if len(failures) == 0 {
			continue
		}
		slices.SortStableFunc(failures, func(a, b failure) int { return a.since().Compare(b.since()) })
		var nodes []string
		state := "warn"
		for _, f := range failures {
			nodes = append(nodes, f.node)
			if f.check.Status == berth.StatusCritical {
				state = "fail"
			}
		}
		kind, p := KindServiceDegraded, Problem{Service: s.Name, Nodes: sortedSet(nodes), Since: failures[0].since()}
		share := "its only instance"
		if all := s.Healthy + s.Failing + s.Drained; all > 1 {
			share = fmt.Sprintf("%d of %d instances", len(failures), all)
		}
		p.Why = fmt.Sprintf("checks %s for %s, on %s. %s", state, share, Names(p.Nodes), failures[0].output())
		p.Remedy = c.nextStep(failures)
		if state == "warn" && len(s.failed) > 0 && c.strict > 0 {
			p.Why = fmt.Sprintf("dns_config.only_passing is set on %d of %d hosts, and %s", c.strict, c.strict+c.lax, p.Why)
		}
		if s.Down {
			kind, p.Down = KindServiceDown, []string{s.Name}
			p.Since = failures[len(failures)-1].since()
			if s.routed {
				p.What = s.Name + " has no healthy instance, but its proxy still routes it"
			}
		}
		if p.markDown(c.takenDown(ownChecks(s))); len(p.Down) > 0 && !s.Down { // alert rules select outages by their kind
			kind, p.What = KindServiceDown, s.Name+" is degraded, and takes other services down"
		}
		list = append(list, kind.New(p, s.Name))
	}
	return append(list, c.sharedProblems()...)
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
	kind := KindCrash
	if crash.StartError != "" {
		kind = kindFailedStart
	}
	p := kind.New(Problem{
		Node: node, Container: crash.Container, Since: crash.Since.UTC(),
		Why: "it " + crash.Cause(), ExitCode: &crash.ExitCode, Dismissible: true,
	}, node, crash.ContainerID)
	var services []*service
	for _, name := range crash.Services {
		services = append(services, c.service(name))
	}
	if len(services) > 0 {
		p.Service = services[0].Name
	}
	p.markDown(append(services, c.takenDown(newCause(inContainer, node, crash.ContainerID))...))
	if crash.Count > 1 && crash.StartError == "" {
		p.Why += fmt.Sprintf(", and has crashed %d times", crash.Count)
	}
	if crash.Running {
		p.Why += "; its restart policy has started it again"
	}
	if crash.StartError != "" {
		return p
	}
	if !crash.AutoRemove {
		p.Remedy = "Read " + logsCommand(p.Container) + " on " + node + ". " + p.Remedy
	}
	if !crash.AutoRemove && !crash.Running && crash.Count <= 1 { // no restart policy will do it
		p.Remedy += " Try `docker start " + plain.Operand(p.Container) + "` on " + node + "."
	}
	if crash.OOM {
		p.Remedy = "Give it more memory, or find what uses so much. " + p.Remedy
	}
	return p
}

func logsCommand(container string) string { return "`docker logs " + plain.Operand(container) + "`" }

// LogsCommand returns the command with which the Remedy reads the container's log, or "".
func (p Problem) LogsCommand() string {
	if command := logsCommand(p.Container); strings.Contains(p.Remedy, command) {
		return command
	}
	return ""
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

// WithdrawalCheckID is the node check by which an agent takes its instances out of DNS before its host goes.
const WithdrawalCheckID = "_node_drain"

// hostProblems lists the hosts that are silent or fail a check of their own. Each explains all
// instances on it.
func (c *catalog) hostProblems() (list []Problem) {
	for _, h := range c.hosts {
		p := KindHostCheck.New(Problem{Node: h.node, Since: h.since(), Why: h.output()}, h.node)
		if h.check.CheckID == WithdrawalCheckID {
			p = kindHostShutDown.New(Problem{Node: h.node, Since: h.since(), Why: p.Why}, h.node)
		}
		if h.check.CheckID == berth.NodeHealthCheckID {
			p = KindHostSilent.New(Problem{Node: h.node, Since: h.since()}, h.node)
			p.Why = "its agent answers no other agent" + c.effectOnQuorum(h.node)
			if h.check == silentToLeader {
				p.Why = "it sends no report to the leader, and its gossip port accepts no TCP connection from there" +
					c.effectOnQuorum(h.node)
			}
			if c.isAlive(h.node) && c.Reports[h.node] != nil && !c.Reports[h.node].noSignOfLife {
				p.Why = "its agent is back in gossip, but has yet to write its instances to the catalog"
				p.Remedy = "If this lasts, run `berth doctor` on that host: it may not reach the servers' port."
			}
			if !c.isMember(h.node) {
				p.Why = "it is in the catalog, but not in gossip" + c.effectOnQuorum(h.node)
			}
			if !c.isMember(h.node) && c.Autopilot != nil && c.effectOnQuorum(h.node) == "" { // a voter is of this cluster
				p.Remedy += " After a restore into a new cluster, run `berth health` there: it may need " +
					"`berth init -join TOKEN` or, if configured by hand, that cluster's gossip key, datacenter and " +
					"retry_join. During `berth migrate`, a host that runs Consul needs nothing."
			}
		}
		p.markDown(c.takenDown(newCause(inHost, h.node, "")))
		list = append(list, p)
	}
	return list
}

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
			nodes := named[strings.ToLower(u.Service)]
			if len(nodes) == 0 && u.Hides == "" {
				continue
			}
			p := KindNameCollision.New(Problem{Node: node, Service: u.Service, Container: u.Container}, node, u.Container)
			p.Nodes = sortedSet(nodes)
			switch {
			case seen[p.ID]:
				continue
			case len(p.Nodes) > 0:
				p.Why = "its default name is that of a service on " + Names(p.Nodes) +
					", so it gets a share of that service's clients"
			default:
				p.What = fmt.Sprintf("The unlabelled container %s hides %s (on %s)", u.Container, u.Hides, node)
				p.Why = "the short name " + u.Service + " now leads to the container, on every host"
			}
			seen[p.ID] = true
			list = append(list, p)
		}
	}
	return list
}
