package choice

import (
	"slices"
	"time"

	"berth"
	"berth/internal/proxied"
)

// Standby is a service in one of the datacenters that `berth failover` names for it.
type Standby struct {
	Datacenter string
	Entries    []*berth.HealthEntry // as last seen
	Reachable  bool                 // the last request succeeded
	Refused    bool                 // it failed because the datacenter does not know the agent's token for DNS
	Dead       bool                 // its silence did not begin with the loss of this agent's own servers
	Unusable   time.Duration        // for how long all requests have failed or found no healthy instance
}

// Situation is what an agent knows about a service at one moment.
type Situation struct {
	Rules    Rules
	Entries  []*berth.HealthEntry // in this datacenter, healthy or not
	Standbys []Standby            // in the user's order
	Yields   bool                 // the service is a name in proxy labels, and any other address of that name comes first
}

// Site returns the datacenter that the service's names lead to, or nil for this one. It depends on no client and no
// tag: a service fails over as a whole, so that the list of problems can tell.
//
// The last known instances of an unreachable datacenter count if no other has any, because the way to its servers can
// fail while its instances serve. But they displace no held instance, and those of a dead datacenter none at all.
//
// Instances that only propose their name count if no datacenter has a usable one that claims it.
func (s Situation) Site() *Standby {
	if len(s.Standbys) == 0 {
		return nil
	}
	if site := s.siteAmong(Claiming); site != nil || s.Rules.AnyUsable(Claiming(s.Entries)) {
		return site
	}
	return s.siteAmong(slices.Clone)
}

// Claiming returns the instances without those that only propose their name.
func Claiming(entries []*berth.HealthEntry) []*berth.HealthEntry {
	proposes := func(e *berth.HealthEntry) bool { return e.Service != nil && proxied.Proposes(e.Service.Meta) }
	if !slices.ContainsFunc(entries, proposes) {
		return entries
	}
	return slices.DeleteFunc(slices.Clone(entries), proposes)
}

// AnyUsable reports whether DNS may return one of the instances, if only as a last resort.
func (r Rules) AnyUsable(entries []*berth.HealthEntry) bool {
	s := Situation{Rules: r, Entries: entries}
	return s.has(Healthy) || s.has(HostFailed) || s.has(Held)
}

// siteAmong is Site for those instances of each datacenter that pick returns.
func (s Situation) siteAmong(pick func([]*berth.HealthEntry) []*berth.HealthEntry) *Standby {
	if s.Entries = pick(s.Entries); s.Rules.AnyHealthy(s.Entries) {
		return nil
	}
	for _, reachable := range []bool{true, false} {
		for i, standby := range s.Standbys {
			if standby.Reachable == reachable && s.Rules.Remote().AnyHealthy(pick(standby.Entries)) &&
				(reachable || !s.has(Held) && !(standby.Dead && s.has(HostFailed))) {
				return &s.Standbys[i]
			}
		}
	}
	return nil
}

// has reports whether this datacenter has an instance in that state, and may return it.
func (s Situation) has(h Health) bool {
	return PolicyOf(s.Entries...).Allows(h) && slices.ContainsFunc(s.Entries, func(e *berth.HealthEntry) bool {
		return e.Node != nil && e.Service != nil && s.Rules.Health(e) == h
	})
}
