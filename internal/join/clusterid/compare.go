package clusterid

import (
	"cmp"
	"slices"
)

// History is what one server holds. Without a position in the log, it stands for the whole cluster.
type History struct {
	ID          string
	Term, Index uint64 // of the last entry
}

// Relation is how one history stands to another.
type Relation int

// The relations.
const (
	Same      Relation = iota // also if one has no ID, as an empty server and a cluster of 0.1.0
	Ahead                     // of one cluster, with a later log
	Behind                    // of one cluster, with an earlier log
	Forked                    // a recovery has parted them, so each may have writes that the other lacks
	Unrelated                 // they have no common past
)

// Compare says how a stands to b.
func Compare(a, b History) Relation {
	switch {
	case a.ID == b.ID, a.ID == "", b.ID == "":
	case Family(a.ID) == Family(b.ID):
		return Forked
	default:
		return Unrelated
	}
	switch order := cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index)); {
	case order > 0:
		return Ahead
	case order < 0:
		return Behind
	}
	return Same
}

// Relate is Compare for two clusters. It returns Same, Forked or Unrelated.
func Relate(a, b string) Relation { return Compare(History{ID: a}, History{ID: b}) }

// Supersedes reports whether the cluster id was recovered from old, or from the same origin at a later stage. Clients
// follow that side of a fork. It does not say which side has the better data.
func Supersedes(id, old string) bool {
	return Origin(id) == Origin(old) && pastOf(id).generation > pastOf(old).generation
}

// IsRecovered reports whether a recovery has made the ID.
func IsRecovered(id string) bool { return pastOf(id).generation > 0 }

// Parted returns the last point that two clusters have in common. If their IDs do not tell, that is the beginning, so
// that all data counts as written since.
func Parted(a, b string) Point {
	if Relate(a, b) != Forked {
		return Point{}
	}
	x, y := pastOf(a), pastOf(b)
	if Origin(a) != Origin(b) { // a Successor starts without data, at index 0
		var founded mark
		for _, m := range slices.Concat(x.marks, y.marks) {
			if m.index == 0 && m.seconds > founded.seconds {
				founded = m
			}
		}
		return founded.point()
	}
	apart := slices.Concat(slices.DeleteFunc(slices.Clone(x.marks), y.shares), slices.DeleteFunc(slices.Clone(y.marks), x.shares))
	if slices.Equal(x.marks, y.marks) { // both have continued from one point, in the same second
		apart = x.marks[max(0, len(x.marks)-1):]
	}
	if len(apart) == 0 || x.unmarked() > y.depth() || y.unmarked() > x.depth() {
		return Point{}
	}
	return slices.MinFunc(apart, func(m, n mark) int {
		return cmp.Or(cmp.Compare(m.index, n.index), cmp.Compare(m.seconds, n.seconds))
	}).point()
}

// shares reports whether another cluster's recovery is part of this past too. That is assumed of one which lies before
// this past's own marks.
func (p past) shares(m mark) bool { return slices.Contains(p.marks, m) || m.depth <= p.unmarked() }

// unmarked counts the early recoveries that have no mark.
func (p past) unmarked() uint64 {
	if len(p.marks) == 0 {
		return p.depth()
	}
	return p.marks[0].depth - 1
}
