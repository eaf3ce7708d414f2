package userdata

import (
	"berth/internal/join/recovery"
	"berth/store/state"
)

// Census counts the rows from before a fork, by kind and by 12 bits of their IDs. Unlike an inventory, it stays small and
// tells a removed host nothing. Deletions on both sides that share those bits cancel out.
type Census map[string]map[string]int

// Written counts a state's writes since a fork, and returns its census. The deletions follow from the other side's census.
func (s Server) Written(r *state.Reader, since uint64, theirs Census) (writes recovery.Writes, own Census) {
	own, present := Census{}, map[string]int{}
	for _, kind := range inOrder {
		own[kind] = map[string]int{}
	}
	for x := range s.rows(r) {
		if bucket := x.id()[:2]; own[x.Kind] != nil && x.Predates(since) {
			present[x.Kind+bucket]++
			if x.lasts() {
				own[x.Kind][bucket]++
			}
		}
	}
	for _, kind := range inOrder {
		for bucket, n := range theirs[kind] {
			if gone := n - present[kind+bucket]; gone > 0 && r.Index() >= since && inherits(r, kind, since) { // else it never had them
				writes = writes.With(deletionsOf(kind), gone)
			}
		}
	}
	for _, c := range s.Lacking(r, recovery.Baseline{Since: since}) {
		if c.Kind != deletions || theirs == nil {
			writes = append(writes, c)
		}
	}
	return writes, own
}
