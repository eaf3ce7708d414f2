package problems

import (
	"maps"
	"slices"
	"strings"
	"time"

	"berth/internal/choice"
	"berth/internal/proxied"

	"berth"
)

// catalog sorts each unhealthy instance under its cause: its host, a crash, its own check, or what that check follows.
type catalog struct {
	*Facts
	services map[string]*service // by lower-case name
	hosts    []failure           // those whose own check does not pass
	troubled map[cause]*instance // those with a check that does not pass, under inInstance and inContainer
	affected map[cause][]*instance

	strict, lax int // how many hosts have only_passing, and how many lack it
}

// instance is one with a check that does not pass.
type instance struct {
	*berth.HealthEntry
	choice.Assessment
	of *service
}

type service struct {
	Service
	entries   []*berth.HealthEntry
	instances []placed
	failed    []failure // by a check of their own
	warned    []failure
	routed    bool     // the proxy of a failed instance still routes its host name
	lost      bool     // a failure has removed an instance from the catalog
	notDocker []string // nodes with an instance from the API or a file
}

type failure struct {
	node  string
	check *berth.Check
}

func newCatalog(f *Facts) *catalog {
	c := &catalog{Facts: f, services: map[string]*service{}, troubled: map[cause]*instance{}, affected: map[cause][]*instance{}}
	for _, n := range f.Nodes {
		own := slices.DeleteFunc(slices.Clone(n.Checks), func(check *berth.Check) bool { return check.ServiceID != "" })
		if check := choice.Cause(own); check != nil && !choice.IsDrain(check) {
			c.hosts = append(c.hosts, failure{n.Node.Name, check})
		}
	}
	c.strict, c.lax = CountOnlyPassing(f.Members)
	var troubled []*instance
	all := choice.ByService(f.Nodes)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		troubled = append(troubled, c.addService(all[name])...)
	}
	for _, in := range troubled {
		c.count(in)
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

// addService counts the healthy instances of a service, and returns those with a check that does not pass.
func (c *catalog) addService(entries []*berth.HealthEntry) (troubled []*instance) {
	s, claimed := c.service(entries[0].Service.Name), len(choice.Claiming(entries)) > 0
	s.entries = entries
	// The facts have a check for each host that has been silent for long enough, so the agent's first doubts do not count.
	rules := c.Rules.Remote()
	rules.OnlyPassing = rules.OnlyPassing || c.strict > 0 // a name that is empty on one host is down
	for i, a := range rules.Assess(entries) {
		e := entries[i]
		if e.Service.Meta[berth.MetaSource] != berth.SourceDocker {
			s.notDocker = append(s.notDocker, e.Node.Name)
		}
		s.instances = append(s.instances, placed{e.Service, e.Node.Name, c.Rules.Health(e) == choice.Healthy})
		unserved := a.Verdict == choice.LeftAlone || proxied.ProofOf(e.Service.Meta) == proxied.Unserved
		if a.State == choice.Up && !(claimed && unserved) {
			s.Healthy++
		}
		if a.Cause != nil && a.Verdict != choice.LeftAlone { // no request for that name depends on berth
			in := &instance{e, a, s}
			c.index(in)
			troubled = append(troubled, in)
		}
	}
	return troubled
}

// count adds an instance to its service's numbers, and to the problem of its cause.
func (c *catalog) count(in *instance) {
	s, why := in.of, c.causeOf(in, nil)
	switch {
	case in.State == choice.Up:
	case why == noFault:
		s.Drained++
	default:
		s.Failing++
	}
	switch own := (failure{in.Node.Name, in.Cause}); {
	case why != ownChecks(s):
		c.affected[why] = append(c.affected[why], in)
	case in.State == choice.Up:
		s.warned = append(s.warned, own)
	default:
		s.failed = append(s.failed, own)
		s.routed = s.routed || proxied.StillRouted(in.HealthEntry)
	}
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
