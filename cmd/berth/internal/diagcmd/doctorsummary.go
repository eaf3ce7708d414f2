package diagcmd

import (
	"fmt"
	"slices"
	"strings"

	"berth/internal/problems"
	"berth/internal/text/plain"
)

// maxAbsentHosts is the number of alike hosts that a terminal shows one by one.
const maxAbsentHosts = 3

// sumUpAbsentHosts replaces many absent hosts by one entry, in the place of the first. They must share their reason and
// their remedy, so a server, whose texts say that it is one, keeps its own entry.
func sumUpAbsentHosts(list []problems.Problem) (short []problems.Problem) {
	type likeness struct{ datacenter, why, remedy string }
	of := func(p problems.Problem) likeness {
		return likeness{p.Datacenter, p.Why, strings.Replace(p.Remedy,
			"it is gone for good, run `berth remove "+plain.Operand(p.Node)+"`",
			"all silent clients are gone for good, run `berth remove -silent-for 0s`", 1)}
	}
	groups := map[likeness][]problems.Problem{}
	for _, p := range list {
		if p.IsAbsence() {
			groups[of(p)] = append(groups[of(p)], p)
		}
	}
	for _, p := range list {
		switch group := groups[of(p)]; {
		case len(group) <= maxAbsentHosts:
			short = append(short, p)
		case p.ID == group[0].ID:
			short = append(short, sumUp(group, of(p).remedy))
		}
	}
	return short
}

// sumUp takes a sorted list, whose last problem is the oldest.
func sumUp(group []problems.Problem, remedy string) problems.Problem {
	var nodes, down []string
	for _, p := range group {
		nodes, down = append(nodes, p.Node), append(down, p.Down...)
	}
	slices.Sort(nodes)
	slices.Sort(down)
	sum, state := group[len(group)-1], "do not answer"
	if sum.Kind == problems.KindHostMissing {
		state = "are missing"
	}
	sum.What = fmt.Sprintf("%d hosts %s: %s", len(group), state, problems.Names(nodes))
	sum.Why, sum.Down = "for each of them, "+sum.Why, slices.Compact(down)
	sum.Remedy = remedy + " `berth doctor -verbose` lists each host."
	sum.Dismissible = false // its ID is that of one host
	return sum
}
