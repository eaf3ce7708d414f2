package userdata

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"berth/internal/join/recovery"
	"berth/store/state"
)

func shortHash(format string, args ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, format, args...))
	return base64.RawStdEncoding.EncodeToString(sum[:9])
}

// storedAs has the kinds that share their IDs with another.
var storedAs = map[string]string{deletions: keys, domainNames: queries, failovers: queries}

func (x row) id() string { return shortHash("%s/%s", cmp.Or(storedAs[x.Kind], x.Kind), x.Key) }

// hash goes by the content only for keys, since only they can be imported under another index.
func (x row) hash() string {
	switch x.Kind {
	case deletions:
		return ""
	case keys:
		return shortHash("%d/%s", x.rec.KV.Flags, x.rec.KV.Value)
	}
	return fmt.Sprint(x.Index)
}

// Inventory describes a state for a server that compares its own with it.
func (s Server) Inventory(r *state.Reader) recovery.Inventory {
	all := recovery.Inventory{}
	for x := range s.rows(r) {
		if id := x.id(); x.lasts() && x.Index >= all[id].Index { // a key may be newer than the tombstone of its name as a prefix
			x.Hash = x.hash()
			all[id] = x.Row
		} else if x.Kind == keys && !x.lasts() { // a lock must be neither overwritten nor deleted
			all[id] = recovery.Row{Index: x.Index}
		}
	}
	return all
}

// difference is how a row stands to the other side.
type difference int

const (
	covered  difference = iota // the other side has it, or has replaced it
	deleted                    // this side has deleted it
	onlyHere                   // only this side has changed it
	disputed                   // both have changed it, or the other has deleted or lost it
)

func (x row) compare(other recovery.Baseline) difference {
	theirs := other.Rows[x.id()]
	changedHere, changedThere := x.Index > other.Since, theirs.Index > other.Since
	switch {
	case !x.lasts(), other.Rows == nil && !changedHere:
		return covered
	case x.Kind == deletions && (other.Rows != nil || other.Since == 0): // a tombstone only stands in for the other side's rows
		return covered
	case x.remade && !(changedHere && x.Predates(other.Since)):
		return covered
	case x.Kind == deletions:
		return deleted
	case theirs.Hash == x.hash() && (x.Kind == keys || !changedHere || other.Since == 0): // later indexes match by chance
		return covered
	case changedHere == changedThere, changedHere && other.Rows != nil && theirs.Hash == "" && x.Predates(other.Since):
		return disputed
	case changedHere && x.hasNamesake(other):
		return disputed
	case changedHere:
		return onlyHere
	}
	return covered
}

// hasNamesake reports whether the other side has since given the object's unique name to another.
func (x row) hasNamesake(other recovery.Baseline) bool {
	if x.Name == "" || !slices.Contains([]string{policies, roles, queries}, x.Kind) {
		return false
	}
	for _, theirs := range other.Rows {
		if theirs.Kind == x.Kind && theirs.Key != x.Key && theirs.Index > other.Since && strings.EqualFold(theirs.Name, x.Name) {
			return true
		}
	}
	return false
}

// reusesAccessor reports whether this token has taken the place of a revoked one, which the other side still has.
func (x row) reusesAccessor(other recovery.Baseline) bool {
	return x.Kind == tokens && x.Created > other.Since && other.Rows[x.id()].Predates(other.Since)
}

// changes lists the rows that differ. Deletions leave no lasting trace, so a deleted row has the other side's description.
func (s Server) changes(r *state.Reader, other recovery.Baseline) (list []row) {
	present := map[string]bool{}
	for x := range s.rows(r) {
		if x.Kind != deletions && !x.reusesAccessor(other) {
			present[x.id()] = true
		}
		if x.difference = x.compare(other); x.difference != covered {
			list = append(list, x)
		}
	}
	for id, theirs := range other.Rows {
		common := theirs.Hash != "" && theirs.Predates(other.Since) && r.Index() >= other.Since // a server that lagged has deleted nothing
		if common && !present[id] && inherits(r, theirs.Kind, other.Since) {
			list = append(list, row{Row: theirs, difference: deleted})
		}
	}
	slices.SortFunc(list, func(a, b row) int {
		if a.rank() == b.rank() && a.Kind == b.Kind && a.Kind != keys && a.Created != b.Created {
			return cmp.Compare(a.Created, b.Created) // a renamed object frees its name for a newer one
		}
		return cmp.Or(a.rank()-b.rank(), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
	})
	return list
}

// rank puts revoked tokens first, then the other deletions, which free names.
func (x row) rank() int {
	switch {
	case x.revokes():
		return -2
	case x.difference == deleted:
		return -1
	}
	return slices.Index(inOrder, x.Kind)
}

func (x row) revokes() bool {
	return x.difference == deleted && (x.Kind == tokens || x.Kind == joinTokens)
}

func (x row) what() string {
	if x.difference == deleted {
		return deletionsOf(x.Kind)
	}
	return x.Kind
}

func deletionsOf(kind string) string {
	special := map[string]string{tokens: "revoked tokens", joinTokens: "revoked join tokens", deletions: deletions, "": deletions}
	return cmp.Or(special[kind], "deleted "+kind)
}

// Lacking counts the changes of a state that the other side lacks.
func (s Server) Lacking(r *state.Reader, other recovery.Baseline) recovery.Writes {
	return count(s.changes(r, other), other.Since)
}

func count(changes []row, since uint64) (writes recovery.Writes) {
	for _, x := range changes {
		if x.difference == deleted || x.Index > since { // else only the other side has changed or deleted it
			writes = writes.With(x.what(), 1)
		}
	}
	return writes
}
