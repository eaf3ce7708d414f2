package problems

import (
	"fmt"
	"maps"
	"slices"

	"berth"
	"berth/internal/choice"
)

// placed is an instance with its node.
type placed struct {
	*berth.ServiceInstance
	node   string
	serves bool // its checks let it into DNS
}

func nodesOf(list []placed) (nodes []string) {
	for _, in := range list {
		nodes = append(nodes, in.node)
	}
	return sortedSet(nodes)
}

// fallbacks lists the services that run on their backups or in another datacenter, and those with wrong settings for it.
func (c *catalog) fallbacks() (list []Problem) {
	for _, s := range c.services {
		list = append(list, s.onBackups()...)
		for _, key := range choice.Keys {
			list = append(list, s.wrongMeta(key)...)
		}
	}
	for name, situation := range c.Failovers {
		list = append(list, c.failedOver(name, situation)...)
	}
	return list
}

func (s *service) onBackups() []Problem {
	var serving []placed
	why := "no regular instance is registered"
	for _, in := range s.instances {
		switch backup := choice.IsBackup(in.ServiceInstance); {
		case !backup && in.serves:
			return nil
		case !backup:
			why = "no regular instance is healthy"
		case in.serves:
			serving = append(serving, in)
		}
	}
	if len(serving) == 0 {
		return nil
	}
	p := Problem{Service: s.Name, Nodes: nodesOf(serving)}
	p.Why = why + ", so DNS returns the backups on " + Names(p.Nodes)
	return []Problem{KindOnBackups.New(p, s.Name)}
}

// wrongMeta reports a wrong value of the key, or else instances that disagree about it.
func (s *service) wrongMeta(key choice.Key) []Problem {
	if !slices.ContainsFunc(s.instances, func(in placed) bool { return in.Meta[key.Name] != "" }) {
		return nil
	}
	var wrong []placed
	byValue := map[string][]placed{}
	for _, in := range s.instances {
		value := key.Parse(in.Meta[key.Name])
		if value == "" && in.Meta[key.Name] != "" {
			wrong = append(wrong, in)
		}
		byValue[value] = append(byValue[value], in)
	}
	if len(wrong) > 0 {
		p := Problem{Service: s.Name, Nodes: nodesOf(wrong)}
		p.Why = fmt.Sprintf("%s is %.40q for %s on %s, and has no effect: want %s",
			key.Name, wrong[0].Meta[key.Name], excerpt(wrong[0].ID), wrong[0].node, key.Want)
		return []Problem{KindDNSMeta.New(p, s.Name, key.Name)}
	}
	if !key.ForService || len(byValue) == 1 {
		return nil
	}
	var groups []string
	for _, value := range slices.Sorted(maps.Keys(byValue)) {
		example := byValue[value][0]
		if value == "" {
			value = "not set"
		}
		groups = append(groups, fmt.Sprintf("%s for %s on %s", value, excerpt(example.ID), example.node))
	}
	p := Problem{Service: s.Name, Nodes: nodesOf(s.instances), Why: key.Name + " is " + Names(groups)}
	return []Problem{kindDNSMetaDiffers.New(p, s.Name, key.Name)}
}

func (c *catalog) failedOver(name string, s choice.Situation) []Problem {
	if len(s.Standbys) == 0 || s.Rules.AnyHealthy(s.Entries) {
		return nil
	}
	p := Problem{Service: name, Why: c.Datacenter + " has no healthy instance"}
	if known := c.services[name]; known != nil {
		p.Service = known.Name
	}
	site := s.Site()
	if site != nil && site.Reachable {
		p.What = p.Service + " has failed over to " + site.Datacenter
		return []Problem{KindFailedOver.New(p, name)}
	}
	for _, standby := range s.Standbys {
		if standby.Reachable {
			p.Why += ", " + standby.Datacenter + " has none"
		} else {
			p.Why += ", " + standby.Datacenter + " does not respond"
		}
	}
	if site != nil {
		p.What = p.Service + " has failed over to the last known instances of " + site.Datacenter
	}
	return []Problem{kindNoFailover.New(p, name)}
}
