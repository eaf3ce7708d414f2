package serviceurl

import (
	"fmt"
	"slices"

	"berth"
	"berth/internal/choice"
	"berth/internal/proxied"
)

// abroad returns copies of another datacenter's instances whose nodes, such as h1.dc2, cannot be taken for local ones.
func abroad(site *choice.Standby) (list []*berth.HealthEntry) {
	for _, e := range site.Entries {
		node, instance := *e.Node, *e.Service
		node.Name += "." + site.Datacenter
		instance.Node = node.Name
		list = append(list, &berth.HealthEntry{Node: &node, Service: &instance, Checks: e.Checks})
	}
	return list
}

// choose returns the candidates as the clients in some networks see them, each with its verdict.
func (s *service) choose(networks string, srv bool) []target {
	targets, classes := make([]target, len(s.candidates)), make([]choice.Candidate, len(s.candidates))
	for i, e := range s.candidates {
		targets[i] = s.target(networks, e, srv)
		classes[i] = choice.NewCandidate(e, s.Rules.Health(e), s.Node, targets[i].Way)
		classes[i].Address, classes[i].Suspect = !srv, s.Rules.Suspect.Has(e.Node.Name)
	}
	for i, verdict := range choice.Choose(classes, s.policy) {
		targets[i].verdict = verdict
	}
	return targets
}

func judged(list []target, verdict choice.Verdict) []target {
	return where(list, func(t target) bool { return t.verdict == verdict })
}

// reasons says why a view has these instances and not the others, as far as that is intended.
func (s *service) reasons(v *view) (texts []string) {
	add := func(list []target, format string) {
		if len(list) > 0 {
			texts = append(texts, fmt.Sprintf(format, s.names(entries(list))))
		}
	}
	having := func(list []target, health choice.Health) []target {
		return where(list, func(t target) bool { return s.Rules.Health(t.entry) == health })
	}
	add(where(v.a, func(t target) bool { return choice.IsBackup(t.entry.Service) }),
		"No regular instance is healthy, so DNS returns the backups: %s.")
	held := having(v.a, choice.Held)
	add(where(held, func(t target) bool { return !proxied.StillRouted(t.entry) }),
		"Nothing is healthy, so DNS holds %s for a while (dns_config.hold_last_healthy).")
	add(where(held, func(t target) bool { return proxied.StillRouted(t.entry) }),
		"Nothing is healthy, so DNS returns %s, whose proxy still routes the name.")
	add(having(v.a, choice.HostFailed), "Nothing else is left, so DNS returns %s, although the host does not answer.")
	add(judged(v.all, choice.StandsBy), "DNS omits %s: backups wait until no regular instance is healthy (dns_backup).")
	add(append(having(judged(v.all, choice.LessHealthy), choice.HostFailed), judged(v.all, choice.Suspected)...),
		"DNS omits %s: the host does not answer this agent.")
	add(judged(v.all, choice.OtherHost), "DNS omits %s: this host has a healthy instance of its own (dns_prefer).")
	add(judged(v.all, choice.NoWeight), "A records omit %s: the weight is 0.")
	add(where(judged(v.all, choice.Unreachable), func(t target) bool { return !t.Blocked && t.NoPort }),
		"Only SRV records lead to %s: an A record cannot tell the host port that Docker chose.")
	if s.policy.PreferHost {
		add(where(v.a, func(t target) bool { return t.entry.Node.Name != s.Node }),
			"This host has no usable instance of its own (dns_prefer), so DNS returns %s.")
	}
	if n := len(distinct(v.a, address)); s.policy.Limit > 0 && s.policy.Limit < n {
		texts = append(texts, fmt.Sprintf("Each response has %d of the %d addresses, drawn by weight (dns_limit). "+
			"SRV records have all.", s.policy.Limit, n))
	}
	return texts
}

// failoverNote says what `berth failover` does for the service now.
func (s *service) failoverNote() []string {
	all := enumerate(distinct(s.Standbys, func(x choice.Standby) string { return x.Datacenter }), 0)
	silent := slices.ContainsFunc(s.Standbys, func(x choice.Standby) bool { return !x.Reachable })
	switch {
	case len(s.Standbys) == 0:
		return nil
	case s.site != nil && s.site.Reachable:
		return []string{"Failed over to " + s.site.Datacenter + ": this datacenter has no healthy instance."}
	case s.site != nil:
		return []string{"Failed over to the last known instances of " + s.site.Datacenter + ", whose catalog this " +
			"agent cannot read: this datacenter has no healthy instance."}
	case s.Partial || s.Rules.AnyHealthy(s.Entries):
		return []string{"Without a healthy instance here, the name fails over to " + all + "."}
	case silent:
		return []string{"The name cannot fail over: this agent reaches no healthy instance in " + all +
			". See `berth doctor` and `berth failover`."}
	}
	return []string{"The name cannot fail over: there is no healthy instance in " + all + " either."}
}
