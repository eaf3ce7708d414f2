package choice

import (
	"slices"

	"berth"
	"berth/internal/proxied"
)

// AllLeftAlone reports whether no instance claims its name, and the host of one has seen an address of it elsewhere.
// That is what a list can know without asking DNS.
func AllLeftAlone(entries []*berth.HealthEntry) bool {
	marked := func(e *berth.HealthEntry) bool { return proxied.LeftAlone(e.Service.Meta) }
	return len(Claiming(entries)) == 0 && slices.ContainsFunc(entries, marked)
}

// Standing counts the instances of a service by what DNS does with them.
type Standing struct {
	Regular, Backups int                // healthy
	Held             int                // returned because their proxy still routes them
	Paths            int                // the most that one host serves
	Unproven         string             // why a healthy host does not have a proxied name
	Warned           *berth.HealthEntry // an instance that does not count only because it is in warning
}

// Standing counts those of entries whose proof is as good as the best among the usable instances of now. DNS falls back on
// the others, but they may not serve.
func (r Rules) Standing(entries, now []*berth.HealthEntry) (s Standing) {
	policy, paths := PolicyOf(now...), proxied.Paths{}
	proof := proxied.BestProof(now, func(x *berth.HealthEntry) bool { return policy.Allows(r.Health(x)) })
	for i, a := range r.Assess(entries) {
		switch x := entries[i]; {
		case a.Verdict == Chosen && r.Health(x) == Held:
			s.Held++
		case a.State == Failing && a.Cause.Status == berth.StatusWarning:
			s.Warned = x
		case a.State != Up:
		case a.Verdict == LeftAlone, proof.Beats(proxied.ProofOf(x.Service.Meta)):
			s.Unproven = a.Unproven
		case a.Verdict.Unrouted():
		case IsBackup(x.Service):
			s.Backups++
		default:
			s.Regular++
			paths.Add(x.Node.Name, x.Service.Meta)
		}
	}
	s.Paths = paths.Most()
	return s
}
