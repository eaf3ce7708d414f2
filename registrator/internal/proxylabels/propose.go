package proxylabels

import (
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/internal/proxied"
)

// mark puts a verdict into the metadata of def. Without a claim, the instance only proposes its name.
func mark(def *berth.ServiceDefinition, v Verdict) {
	def.Meta = maps.Clone(def.Meta)
	if !v.Proof.Claims() {
		def.Meta = withoutNames(def.Meta, func(entry string) bool { return entry == def.Name+"." })
		def.Meta[proxied.MetaProof] = string(v.Proof)
	}
	if v.Why != "" {
		def.Meta[proxied.MetaUnproven] = v.Why
	}
	if v.LeftAlone {
		def.Meta[proxied.MetaLeftAlone] = "true"
	}
}

// withoutNames returns a copy of meta without some entries of berth.MetaNames.
func withoutNames(meta map[string]string, drop func(entry string) bool) map[string]string {
	meta = maps.Clone(meta)
	meta[berth.MetaNames] = strings.Join(slices.DeleteFunc(strings.Fields(meta[berth.MetaNames]), drop), " ")
	return meta
}

// Reconcile applies the rules that span the instances of a host, and replaces the elements of defs that they change:
//
//   - A name is only as proven as its root, because DNS sends all of its paths to the host.
//   - A name leads to the central Traefik only until the host's own proxy has served it.
func Reconcile(defs []berth.ServiceDefinition) {
	byName := map[string][]*berth.ServiceDefinition{}
	for i := range defs {
		if def := &defs[i]; proxied.Is(def.Meta) {
			byName[def.Name] = append(byName[def.Name], def)
		}
	}
	taken := map[string]bool{}
	for name, list := range byName {
		verdict := verdictOn(list)
		taken[name] = verdict.Proof.Claims()
		for _, def := range list {
			if proxied.ProofOf(def.Meta).Beats(verdict.Proof) {
				mark(def, verdict)
			}
		}
	}
	for i := range defs {
		if def := &defs[i]; len(taken) > 0 && strings.Contains(def.Meta[berth.MetaNames], "=") {
			def.Meta = withoutNames(def.Meta, func(entry string) bool {
				name, _, central := strings.Cut(entry, ".=")
				return central && taken[name]
			})
		}
	}
}

// verdictOn returns the best verdict among the instances of a name's root, or among all if none has the root. Once a proxy
// serves the name, another path fails because the proxy guards it or cannot reach it, which no other address would change.
func verdictOn(list []*berth.ServiceDefinition) Verdict {
	isRoot := func(def *berth.ServiceDefinition) bool { return proxied.HasRoot(def.Meta) }
	hasRoot, best := slices.ContainsFunc(list, isRoot), Verdict{Proof: proxied.Pending}
	for _, def := range list {
		if proof := proxied.ProofOf(def.Meta); isRoot(def) == hasRoot && proof.Beats(best.Proof) {
			best = Verdict{Proof: proof, Why: def.Meta[proxied.MetaUnproven], LeftAlone: proxied.LeftAlone(def.Meta)}
		}
	}
	return best
}
