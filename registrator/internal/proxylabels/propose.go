package proxylabels

import (
	"maps"
	"slices"
	"strings"

	"berth"
	"berth/internal/proxied"
)

// propose makes def the instance of a name that lacks its proof.
func propose(def *berth.ServiceDefinition, v Verdict) {
	def.Meta = withoutNames(def.Meta, func(entry string) bool { return entry == def.Name+"." })
	def.Meta[proxied.MetaProof] = string(v.Proof)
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
//   - A name is only as proven as the path that decides, because DNS sends all of its paths to the host.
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
		worst := decidingPath(list)
		taken[name] = worst.Proof == proxied.Served
		for _, def := range list {
			if proxied.ProofOf(def.Meta).Beats(worst.Proof) {
				propose(def, worst)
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

// decidingPath returns the verdict on a name's root, or without one on its worst path. Once the root is served, another path
// can only fail because this proxy guards it or cannot reach it, which no other address would change.
func decidingPath(list []*berth.ServiceDefinition) (worst Verdict) {
	best := map[string]map[string]string{} // the metadata of each path's container
	for _, def := range list {
		for path := range strings.FieldsSeq(def.Meta[proxied.MetaPaths]) {
			if best[path] == nil || proxied.ProofOf(def.Meta).Beats(proxied.ProofOf(best[path])) {
				best[path] = def.Meta
			}
		}
	}
	if root := proxied.EncodePaths([]string{anyPath}); best[root] != nil {
		best = map[string]map[string]string{root: best[root]}
	}
	for _, path := range slices.Sorted(maps.Keys(best)) {
		if meta := best[path]; worst.Proof.Beats(proxied.ProofOf(meta)) {
			worst = Verdict{Proof: proxied.ProofOf(meta), Why: meta[proxied.MetaUnproven], LeftAlone: proxied.LeftAlone(meta)}
		}
	}
	return worst
}
