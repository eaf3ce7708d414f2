package choice

import (
	"cmp"
	"slices"
	"strings"

	"berth"
	"berth/internal/proxied"
)

// Serving returns the instances of one name without those of hosts that serve only a part of another host's paths.
// DNS does not know the path of a request, so a host must not get the name while it lacks one of its containers.
// Before that, it leaves out the instances whose Proof is worse than that of a healthy one.
func (r Rules) Serving(entries []*berth.HealthEntry) []*berth.HealthEntry {
	healthy := func(e *berth.HealthEntry) bool { return r.Health(e) == Healthy }
	best := proxied.BestProof(entries, healthy)
	beaten := func(e *berth.HealthEntry) bool { return best.Beats(proxied.ProofOf(e.Service.Meta)) }
	if slices.ContainsFunc(entries, beaten) {
		entries = slices.DeleteFunc(slices.Clone(entries), beaten)
	}
	paths := proxied.PathsOf(entries, healthy)
	if len(paths) < 2 {
		return entries
	}
	partial := map[string]bool{} // by the paths, which most hosts have in common
	entries = slices.DeleteFunc(slices.Clone(entries), func(e *berth.HealthEntry) bool {
		key := strings.Join(paths[e.Node.Name], " ")
		if _, known := partial[key]; !known {
			partial[key] = len(paths.Wider(e.Node.Name)) > 0
		}
		return partial[key]
	})
	if best.Claims() { // the agents have settled who owns the name
		return entries
	}
	first := slices.MinFunc(entries, func(a, b *berth.HealthEntry) int { return cmp.Compare(a.Service.CreateIndex, b.Service.CreateIndex) })
	return slices.DeleteFunc(entries, func(e *berth.HealthEntry) bool { return paths.Split(first.Node.Name, e.Node.Name) })
}

// unrouted returns the instances to which a name in proxy labels must not lead, with their verdicts.
func (r Rules) unrouted(entries []*berth.HealthEntry, policy Policy) map[*berth.HealthEntry]Verdict {
	usable := func(e *berth.HealthEntry) bool { return policy.Allows(r.Health(e)) }
	best, out := proxied.BestProof(entries, usable), map[*berth.HealthEntry]Verdict{}
	var owners []*berth.HealthEntry
	for _, e := range entries {
		switch s := e.Service; {
		case proxied.LeftAlone(s.Meta):
			out[e] = LeftAlone
		case best.Beats(proxied.ProofOf(s.Meta)):
			out[e] = Unproven
		case !proxied.Is(s.Meta):
		case !proxied.OwnsName(s):
			out[e] = NotOwner
		case usable(e):
			owners, out[e] = append(owners, e), FewerPaths
		}
	}
	for _, e := range r.Serving(owners) {
		delete(out, e)
	}
	return out
}
