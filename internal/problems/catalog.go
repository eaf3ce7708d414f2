package problems

import (
	"slices"
	"strings"
	"time"

	"berth/internal/choice"
	"berth/internal/proxied"

	"berth"
)

// catalog sorts each unhealthy instance under its cause: its host, a crash, or its own check.
type catalog struct {
	*Facts
	services map[string]*service // by lower-case name
	hosts    []*failedHost
}

type service struct {
	Service
	instances []placed
	failed    []failure // by a critical check of their own
	warned    []failure
	claimed   bool     // an instance does more than propose a host name
	unserved  int      // healthy instances whose proxy does not serve that name
	routed    bool     // the proxy of a failed instance still routes that name
	lost      bool     // a failure has removed an instance from the catalog
	notDocker []string // nodes with an instance from the API or a file
}

type failure struct {
	node  string
	check *berth.Check
}

// failedHost is a host whose own check does not pass.
type failedHost struct {
	failure
	services []*service
}

func newCatalog(f *Facts) *catalog {
	c := &catalog{Facts: f, services: map[string]*service{}}
	for _, n := range f.Nodes {
		c.addNode(n)
	}
	for _, r := range f.Reports {
		for _, crash := range r.Crashes {
			for _, name := range crash.Services {
				c.service(name).lost = true
			}
		}
		for _, p := range r.Problems {
			if p.Kind == KindOverdue {
				c.service(p.Service).lost = true
			}
		}
	}
	for _, s := range c.services {
		if s.claimed {
			s.Healthy -= s.unserved
		}
		s.Down = s.Healthy == 0 && (s.Failing > 0 || s.lost)
	}
	return c
}

func (c *catalog) service(name string) *service {
	key := strings.ToLower(name)
	if c.services[key] == nil {
		c.services[key] = &service{Service: Service{Name: name}}
	}
	return c.services[key]
}

func (c *catalog) addNode(n *berth.NodeServices) {
	node := n.Node.Name
	checks := map[string][]*berth.Check{} // those that do not pass; the node's own under ""
	for _, check := range n.Checks {
		if check.Status != berth.StatusPassing {
			id := strings.ToLower(check.ServiceID)
			checks[id] = append(checks[id], check)
		}
	}
	hostDrained := slices.ContainsFunc(checks[""], isMaintenance)
	var host *failedHost
	if check := worst(checks[""]); check != nil && !hostDrained {
		host = &failedHost{failure: failure{node, check}}
		c.hosts = append(c.hosts, host)
	}
	for _, in := range n.Services {
		if in.Name == berth.ConsulServiceName {
			continue
		}
		s, own := c.service(in.Name), checks[strings.ToLower(in.ID)]
		if in.Meta[berth.MetaSource] != berth.SourceDocker {
			s.notDocker = append(s.notDocker, node)
		}
		entry := &berth.HealthEntry{Node: n.Node, Service: in, Checks: slices.Concat(checks[""], own)}
		s.instances = append(s.instances, placed{in, node, c.Rules.Health(entry) == choice.Healthy})
		s.claimed = s.claimed || !proxied.Proposes(in.Meta)
		check := worst(own)
		switch {
		case hostDrained || slices.ContainsFunc(own, isMaintenance):
			s.Drained++
		case host != nil && host.check.Status == berth.StatusCritical:
			s.Failing++
			host.services = append(host.services, s)
		case check == nil:
			s.Healthy++
			if proxied.ProofOf(in.Meta) == proxied.Unserved {
				s.unserved++
			}
		case check.Status == berth.StatusWarning:
			s.Healthy++
			s.warned = append(s.warned, failure{node, check})
		case c.hasCrashed(node, in):
			s.Failing++
		case inTransition(in, check):
			s.Drained++
		default:
			s.Failing++
			s.failed = append(s.failed, failure{node, check})
			s.routed = s.routed || proxied.StillRouted(entry)
		}
	}
}

// hasCrashed reports whether a crash explains why the instance is critical.
func (c *catalog) hasCrashed(node string, in *berth.ServiceInstance) bool {
	r, id := c.Reports[node], in.Meta[berth.MetaContainer]
	return r != nil && id != "" && slices.ContainsFunc(r.Crashes, func(crash Crash) bool {
		return strings.HasPrefix(crash.ContainerID, id)
	})
}

// inTransition reports whether a container is critical only because it starts, stops or has ended.
// If that end was a crash, its host reports it.
func inTransition(in *berth.ServiceInstance, check *berth.Check) bool {
	if in.Meta[berth.MetaSource] != berth.SourceDocker {
		return false
	}
	if check.Type == berth.CheckAlias { // of a proxied name; the service that it follows has the problem, if there is one
		return true
	}
	if !isContainerState(check) {
		return check.Output == "" && check.Type != berth.CheckTTL // it has not run yet
	}
	return slices.Contains([]string{"starting", "restarting"}, check.Output) ||
		strings.HasPrefix(check.Output, berth.OutputStopping) || strings.HasPrefix(check.Output, "exited")
}

func isContainerState(c *berth.Check) bool {
	return strings.HasPrefix(c.CheckID, berth.DockerCheckPrefix)
}

func isMaintenance(c *berth.Check) bool {
	return c.Type == berth.CheckMaintenance || c.CheckID == berth.NodeMaintenanceCheckID ||
		strings.HasPrefix(c.CheckID, berth.ServiceMaintenancePrefix)
}

// worst returns the check that says most about the cause. When an agent is silent or a container
// ends, the other checks only follow.
func worst(checks []*berth.Check) *berth.Check {
	rank := func(c *berth.Check) int {
		switch {
		case c.Status != berth.StatusCritical:
			return 0
		case c.CheckID == berth.NodeHealthCheckID || isContainerState(c):
			return 2
		}
		return 1
	}
	if len(checks) == 0 {
		return nil
	}
	return slices.MaxFunc(checks, func(a, b *berth.Check) int { return rank(a) - rank(b) })
}

func (f failure) since() time.Time {
	if f.check.StatusSince == 0 {
		return time.Time{}
	}
	return time.Unix(0, f.check.StatusSince).UTC()
}

func (f failure) output() string {
	text := f.check.Output
	if text == "" {
		text = "no output"
	}
	return excerpt(f.check.Name + ": " + text)
}
