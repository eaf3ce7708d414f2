package problems

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/internal/choice"
	"berth/internal/domains"
	"berth/internal/text/spelling"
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
		list = append(list, s.misspeltMeta()...)
		list = append(list, s.refusedHost()...)
		for _, key := range choice.Keys {
			list = append(list, s.wrongMeta(key)...)
		}
	}
	for name, situation := range c.Failovers {
		list = append(list, c.failover(name, situation)...)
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

// refusedHost reports a name in a definition's hosts that does not lead to the service.
func (s *service) refusedHost() []Problem {
	for _, in := range s.instances {
		if why := in.Meta[domains.MetaRefused]; why != "" {
			p := Problem{Service: s.Name, Nodes: []string{in.node}, Why: "on " + in.node + ", it asks for " + why}
			return []Problem{kindHostRefused.New(p, s.Name, "hosts")}
		}
	}
	return nil
}

// misspeltMeta reports a key that is nearly one of choice.Keys. A container's host reports its labels itself.
func (s *service) misspeltMeta() []Problem {
	for _, in := range s.instances {
		if in.Meta[berth.MetaSource] == berth.SourceDocker {
			continue
		}
		for _, given := range slices.Sorted(maps.Keys(in.Meta)) {
			if meant := meantKey(given); meant != "" && in.Meta[meant] == "" {
				why := fmt.Sprintf("%s on %s has the key %q; did you mean %s?", excerpt(in.ID), in.node, given, meant)
				return []Problem{KindDNSMeta.New(Problem{Service: s.Name, Nodes: []string{in.node}, Why: why}, s.Name)}
			}
		}
	}
	return nil
}

func meantKey(given string) string {
	clean := strings.ReplaceAll(strings.ToLower(given), "-", "_")
	for _, key := range choice.Keys {
		if strings.HasPrefix(clean, "dns") && given != key.Name && spelling.Distance(clean, key.Name) <= 1 {
			return key.Name
		}
	}
	return ""
}

// wrongMeta reports a wrong value of the key, or else instances that disagree about it. A container's host reports
// its wrong labels itself.
func (s *service) wrongMeta(key choice.Key) []Problem {
	if !slices.ContainsFunc(s.instances, func(in placed) bool { return in.Meta[key.Name] != "" }) {
		return nil
	}
	var wrong []placed
	byValue := map[string][]placed{}
	for _, in := range s.instances {
		value := key.Parse(in.Meta[key.Name])
		if key.IsWrong(in.Meta[key.Name]) && in.Meta[berth.MetaSource] != berth.SourceDocker {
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
		name := cmp.Or(example.Meta[berth.MetaContainerName], example.ID)
		groups = append(groups, fmt.Sprintf("%s for %s on %s", value, excerpt(name), example.node))
	}
	p := Problem{Service: s.Name, Nodes: nodesOf(s.instances), Why: key.Name + " is " + Names(groups)}
	return []Problem{kindDNSMetaDiffers.New(p, s.Name, key.Name)}
}

// unusableLimit is how long a failover that is not in use may lead nowhere, as during a redeploy or an agent's start.
const unusableLimit = 2 * time.Minute

// failover reports a failover that is in use, or that would not work.
func (c *catalog) failover(name string, s choice.Situation) []Problem {
	if len(s.Standbys) == 0 {
		return nil
	}
	p := Problem{Service: name}
	if known := c.services[name]; known != nil {
		p.Service = known.Name
	}
	site := s.Site()
	if site == nil && s.Rules.AnyHealthy(s.Entries) {
		for _, standby := range s.Standbys {
			if standby.Unusable < unusableLimit || standby.Refused { // a refusal is KindFailoverDenied
				return nil
			}
		}
		p.Why = c.Datacenter + " has a healthy instance, but " + whyUnusable(s.Standbys)
		return []Problem{KindFailoverUnavailable.New(p, name)}
	}
	p.Why = c.Datacenter + " has no healthy instance"
	if s.Rules.AnyHealthy(s.Entries) {
		p.Why += " whose proxy serves the name"
	}
	if site != nil && site.Reachable {
		p.What = p.Service + " has failed over to " + site.Datacenter
		return []Problem{KindFailedOver.New(p, name)}
	}
	p.Why += ", " + whyUnusable(s.Standbys)
	if site != nil {
		p.What = p.Service + " has failed over to the last known instances of " + site.Datacenter
	}
	return []Problem{kindNoFailover.New(p, name)}
}

func whyUnusable(standbys []choice.Standby) string {
	var causes []string
	for _, standby := range standbys {
		if standby.Reachable {
			causes = append(causes, standby.Datacenter+" has none")
		} else {
			causes = append(causes, standby.Datacenter+" cannot be read")
		}
	}
	return strings.Join(causes, ", ")
}
