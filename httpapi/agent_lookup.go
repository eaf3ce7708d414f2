package httpapi

import (
	"strings"

	"berth"
)

// agentLookup finds some of an agent's services and checks, sorted by ID. An Agent that has these
// methods saves a request about one entry from listing all.
type agentLookup interface {
	ServicesWithID(id string) []*berth.ServiceInstance // see sameID
	ServicesNamed(name string) []*berth.ServiceInstance
	ChecksWithID(id string) []*berth.Check    // see sameID
	ChecksOf(serviceID string) []*berth.Check // "" is the node
}

func (c *call) agentLookup() agentLookup {
	if indexed := c.s.cfg.AgentIndex; indexed != nil {
		return indexed
	}
	return agentScan{c.s.cfg.Agent}
}

// sameID reports whether the catalog takes two IDs or node names for the same. strings.EqualFold
// differs for some letters, such as İ and ſ.
func sameID(a, b string) bool {
	a, b = strings.ToLower(a), strings.ToLower(b)
	return a == b
}

// agentScan is the agentLookup of an Agent that only has lists.
type agentScan struct{ Agent }

func (a agentScan) ServicesWithID(id string) []*berth.ServiceInstance {
	return where(a.Services(), func(s *berth.ServiceInstance) bool { return sameID(s.ID, id) })
}

func (a agentScan) ServicesNamed(name string) []*berth.ServiceInstance {
	return where(a.Services(), func(s *berth.ServiceInstance) bool { return s.Name == name })
}

func (a agentScan) ChecksWithID(id string) []*berth.Check {
	return where(a.Checks(), func(k *berth.Check) bool { return sameID(k.CheckID, id) })
}

func (a agentScan) ChecksOf(serviceID string) []*berth.Check {
	return where(a.Checks(), func(k *berth.Check) bool { return k.ServiceID == serviceID })
}

// where returns the matching items in a new slice.
func where[T any](all []T, match func(T) bool) (found []T) {
	for _, x := range all {
		if match(x) {
			found = append(found, x)
		}
	}
	return found
}
