package problems

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// OnThatHost begins a remedy whose commands are for the problem's host.
const OnThatHost = "On that host: "

// WithLocal adds to a list what a command has found on the host of node, with permissions and probes that its agent lacks.
// Findings with one ID make one problem. It replaces the agent's account of that problem, which says less.
func WithLocal(list []Problem, datacenter, node string, findings []Finding, now time.Time) []Problem {
	noCatalog := slices.ContainsFunc(list, func(p Problem) bool {
		return p.Datacenter == datacenter && (p.Kind == KindNoLeader || p.Kind == KindLeft && p.Node == node)
	})
	groups := map[Kind][]Finding{}
	for _, f := range findings {
		if f.Kind != KindHostCatalog || !noCatalog { // else a consequence
			groups[f.Kind.Listed()] = append(groups[f.Kind.Listed()], f)
		}
	}
	for _, group := range groups {
		p := combine(group, Problem{Datacenter: datacenter, Node: node, Since: now})
		same := func(q Problem) bool { return q.ID == p.ID && q.Datacenter == datacenter }
		if i := slices.IndexFunc(list, same); i >= 0 {
			p.Since = list[i].Since
			list[i] = p
		} else {
			list = append(list, p)
		}
	}
	return list
}

// combine completes p from findings of one listed kind. The first of the most severe gives the title.
func combine(group []Finding, p Problem) Problem {
	var whys, remedies []string
	for _, f := range group {
		if !slices.Contains(whys, f.Why) {
			whys = append(whys, f.Why)
		}
		if fix := strings.TrimPrefix(f.Remedy, OnThatHost); fix != "" && !slices.Contains(remedies, fix) {
			remedies = append(remedies, fix)
		}
	}
	kind := slices.MinFunc(group, func(a, b Finding) int {
		return cmp.Compare(table[a.Kind].severity, table[b.Kind].severity)
	}).Kind
	p.Why = strings.Join(whys, "; ")
	if and := "; and "; remedies != nil {
		if kind.Listed() == KindFirewall { // its commands have a line each
			and = "\n  and "
		}
		p.Remedy = OnThatHost + strings.Join(remedies, and)
	}
	return kind.New(p, p.Node)
}
