package choice

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/internal/proxied"
)

// Assessment is what DNS does with an instance for a client that can reach all instances and runs on none of their hosts.
type Assessment struct {
	State   State
	Cause   *berth.Check // see Cause
	Verdict Verdict
	Reason  string // why the instance is not healthy, or else why it is not chosen

	// These are about the proof of a name in proxy labels.
	Unproven string // why the instance lacks it, or ""
	Lapsed   bool   // the instance has had it, and still claims its name
	Pending  bool   // its proxy has not been asked yet
	Outdone  bool   // another instance with its paths has a better proof
}

// Assess returns an Assessment for each instance of one service in one datacenter.
func (r Rules) Assess(entries []*berth.HealthEntry) []Assessment {
	policy, candidates := PolicyOf(entries...), make([]Candidate, len(entries))
	unrouted := r.unrouted(entries, policy)
	for i, e := range entries {
		c := NewCandidate(e, r.Health(e), "", berth.Way{})
		c.Address, c.Suspect = true, r.Suspect.Has(e.Node.Name)
		if unrouted[e] != Chosen {
			c.Health = Unhealthy
		}
		candidates[i] = c
	}
	out := make([]Assessment, len(entries))
	for i, verdict := range Choose(candidates, policy) {
		e, a := entries[i], &out[i]
		a.Verdict = cmp.Or(unrouted[e], verdict)
		a.State, a.Cause = r.State(e)
		if proof := proxied.ProofOf(e.Service.Meta); proof != proxied.Served {
			a.Unproven, a.Outdone = proxied.WhyUnproven(e), proxied.Outdone(e, entries)
			a.Pending, a.Lapsed = proof == proxied.Pending, proof == proxied.Lapsed
		}
		a.Reason = a.reason()
	}
	return out
}

// Beside returns the assessment of a local instance if Site has returned site.
func (a Assessment) Beside(site *Standby) Assessment {
	if site != nil && a.Verdict == Chosen {
		a.Verdict, a.Reason = LessHealthy, cmp.Or(a.Reason, "the name has failed over to "+site.Datacenter)
	}
	return a
}

// Yielding returns the assessment for a Situation with this value of Yields. A host whose proof has failed has looked for
// another address itself, so its instance is LeftAlone or stays Chosen.
func (a Assessment) Yielding(yields bool) Assessment {
	if yields && a.Verdict == Chosen && (a.Unproven == "" || a.Pending || a.Lapsed) {
		a.Verdict = Yields
	}
	return a
}

func (a Assessment) reason() string {
	switch {
	case a.State == Up && (a.Verdict == Unproven || a.Verdict == LeftAlone):
		return a.Unproven
	case a.State == Up:
		return verdicts[a.Verdict].reason
	case a.Cause == nil:
		return TextLost
	case a.State == Drained:
		return strings.TrimSuffix("it is drained: "+a.Cause.Reason(), ": ")
	case a.Cause.Status == berth.StatusWarning:
		return Describe(a.Cause) + " (dns_config.only_passing)"
	}
	return Describe(a.Cause)
}

// verdicts has the API's name for each verdict of an Assessment, and its reason if a healthy instance can get it.
var verdicts = map[Verdict]struct{ name, reason string }{
	Chosen:      {name: "chosen"},
	NotHealthy:  {name: "not-healthy"},
	StandsBy:    {"stands-by", "backups wait until no regular instance is healthy"},
	LessHealthy: {name: "less-healthy"},
	NoWeight:    {"no-weight", "its weight is 0, so only SRV records have it"},
	Suspected:   {"suspected", TextLost},
	Yields:      {name: "yields"},
	LeftAlone:   {name: "left-alone"},
	Unproven:    {name: "unproven"},
	NotOwner:    {"not-owner", "another host or service owns the name; see `berth doctor`"},
	FewerPaths:  {"fewer-paths", "its host serves only a part of the paths that another host serves"},
}

// Name returns the API's name for the verdict of an Assessment.
func (v Verdict) Name() string { return verdicts[v].name }

// Unrouted reports whether a name in proxy labels must not lead to the instance, however healthy that is.
func (v Verdict) Unrouted() bool { return v >= LeftAlone }

// ByService returns the nodes' instances, without the servers' own, by their service in lower case. Each entry has only
// the checks that do not pass.
func ByService(nodes []*berth.NodeServices) map[string][]*berth.HealthEntry {
	out := map[string][]*berth.HealthEntry{}
	for _, n := range nodes {
		checks := map[string][]*berth.Check{} // the node's own under ""
		for _, c := range n.Checks {
			if c.Status != berth.StatusPassing {
				id := strings.ToLower(c.ServiceID)
				checks[id] = append(checks[id], c)
			}
		}
		for _, s := range n.Services {
			if name := strings.ToLower(s.Name); s.Name != berth.ConsulServiceName {
				all := slices.Concat(checks[""], checks[strings.ToLower(s.ID)])
				out[name] = append(out[name], &berth.HealthEntry{Node: n.Node, Service: s, Checks: all})
			}
		}
	}
	return out
}
