package resolve

import (
	"context"
	"slices"
	"strings"
	"time"

	"berth"
	"berth/dnsproxy/internal/failoverdc"
	"berth/internal/choice"
)

// SetHosts takes the hosts that do not respond, and makes all stored responses stale.
func (z *Resolver) SetHosts(failed, suspect []string) {
	z.failed.Store(choice.NewHosts(failed))
	z.suspect.Store(choice.NewHosts(suspect))
	z.versions.Changed([]berth.Change{{All: true}})
}

// Situation returns all that decides about the responses for a service. It may wait for failover datacenters.
func (z *Resolver) Situation(ctx context.Context, service string, entries []*berth.HealthEntry) choice.Situation {
	set := z.Settings()
	b := &build{set: set, dc: set.dc, resolver: z}
	for {
		situation, pending := b.situation(z.failovers.Of(strings.ToLower(service)), entries)
		if pending != nil && pending.Wait(ctx) {
			continue
		}
		if site := situation.Site(); site != nil {
			entries = site.Entries
		}
		situation.Yields = z.comesLast(strings.ToLower(service)+".", entries)
		return situation
	}
}

// healthyElsewhere reports whether any of another datacenter's instances is healthy.
func (z *Resolver) healthyElsewhere(entries []*berth.HealthEntry) bool {
	return z.checkRules().AnyHealthy(entries)
}

// checkRules judge an instance by its checks alone.
func (z *Resolver) checkRules() choice.Rules {
	return choice.Rules{OnlyPassing: z.set.Load().Zone.OnlyPassing}
}

// rules are those for the datacenter that the response is about. Like a View, they are read after the version.
func (b *build) rules() choice.Rules {
	r := choice.Rules{OnlyPassing: b.set.Zone.OnlyPassing, Hold: b.set.Zone.HoldLastHealthy, LastKnown: b.set.LastKnown}
	if r.Hold > 0 {
		r.Now = b.now()
	}
	if b.resolver != nil && strings.EqualFold(b.dc, b.set.dc) {
		r.Failed, r.Suspect = b.resolver.failed.Load(), b.resolver.suspect.Load()
	}
	return r
}

// now is the time on the clock that dates checks: the leader's if the view knows it, else this host's.
func (b *build) now() time.Time {
	if b.resolver != nil {
		if v, ok := b.resolver.view().(interface{ Now() time.Time }); ok {
			return v.Now()
		}
	}
	return time.Now()
}

// situation also returns the first refresh under way that may change the choice of the site.
func (b *build) situation(list []*failoverdc.Site, local []*berth.HealthEntry) (s choice.Situation, pending *failoverdc.Refresh) {
	s = choice.Situation{Rules: b.rules(), Entries: local}
	needed, now := !s.Rules.AnyHealthy(choice.Claiming(local)), time.Now()
	for _, remote := range list {
		if needed {
			earlier := s.Site()
			if r := remote.Use(now); pending == nil && (earlier == nil || !earlier.Reachable) {
				pending = r
			}
		}
		last := remote.Last()
		last.Dead = !last.Reachable && (last.Unusable-b.resolver.view().Lag()).Abs() > failoverdc.NoticeWithin
		s.Standbys = append(s.Standbys, last)
	}
	return s, pending
}

// failOver returns the instances that a name without a datacenter leads to, and moves b to their datacenter. With
// pending, the query has to wait for that and be planned again.
func (b *build) failOver(name, tag string, local []*berth.HealthEntry) (_ []*berth.HealthEntry, pending *failoverdc.Refresh) {
	if len(local) > 0 && local[0].Service != nil { // the name may be an alias
		name = strings.ToLower(local[0].Service.Name)
	}
	list := b.resolver.failovers.Of(name)
	if list == nil && len(local) == 0 {
		list = b.resolver.failovers.Of(strings.ReplaceAll(name, "_", "-"))
	}
	if list == nil || b.rules().AnyHealthy(choice.Claiming(local)) {
		return local, nil
	}
	b.brief = true
	situation, pending := b.situation(list, local)
	if site := situation.Site(); site != nil && !losesTag(situation, site, tag) {
		b.moveTo(site.Datacenter)
		return site.Entries, pending
	}
	return local, pending
}

// losesTag reports whether a name with this tag would have an instance here, and none in the other datacenter.
func losesTag(s choice.Situation, site *choice.Standby, tag string) bool {
	usable := func(rules choice.Rules, entries []*berth.HealthEntry) bool {
		policy := choice.PolicyOf(entries...)
		return anyTagged(slices.DeleteFunc(slices.Clone(entries), func(e *berth.HealthEntry) bool {
			return !hasTags(e) || !policy.Allows(rules.Health(e))
		}), tag)
	}
	return tag != "" && usable(s.Rules, s.Entries) && !usable(s.Rules.Remote(), site.Entries)
}
