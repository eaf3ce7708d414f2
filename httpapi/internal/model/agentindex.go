package model

import (
	"cmp"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/text/servicename"
)

// AgentIndex finds some of an agent's services and checks, sorted by ID. An Agent that has these
// methods saves a request about one entry from listing all.
type AgentIndex interface {
	ServicesWithID(id string) []*berth.ServiceInstance // see SameID
	ServicesNamed(name string) []*berth.ServiceInstance
	ChecksWithID(id string) []*berth.Check    // see SameID
	ChecksOf(serviceID string) []*berth.Check // "" is the node
}

// SameID reports whether the catalog takes two IDs or node names for the same.
func SameID(a, b string) bool { return servicename.Fold(a) == servicename.Fold(b) }

// AgentLists is an agent that lists its services and checks, sorted by ID.
type AgentLists interface {
	Services() []*berth.ServiceInstance
	Checks() []*berth.Check
}

// ScanAgent returns the index of an agent that only has lists.
func ScanAgent(a AgentLists) AgentIndex { return agentScan{a} }

type agentScan struct{ AgentLists }

func (a agentScan) ServicesWithID(id string) []*berth.ServiceInstance {
	return web.Where(a.Services(), func(s *berth.ServiceInstance) bool { return SameID(s.ID, id) })
}

func (a agentScan) ServicesNamed(name string) []*berth.ServiceInstance {
	return web.Where(a.Services(), func(s *berth.ServiceInstance) bool { return s.Name == name })
}

func (a agentScan) ChecksWithID(id string) []*berth.Check {
	return web.Where(a.Checks(), func(k *berth.Check) bool { return SameID(k.CheckID, id) })
}

func (a agentScan) ChecksOf(serviceID string) []*berth.Check {
	return web.Where(a.Checks(), func(k *berth.Check) bool { return k.ServiceID == serviceID })
}

// LocalService returns the instance with an ID, in any case, on this agent, or nil.
func LocalService(index AgentIndex, id string) *berth.ServiceInstance {
	return cmp.Or(index.ServicesWithID(id)...)
}
