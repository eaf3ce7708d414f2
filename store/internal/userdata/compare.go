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
	theirs := x.counterpart(other.Rows)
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

// counterpart returns the other side's row. For a missing key, that is the newest tombstone of it or of a tree above it.
func (x row) counterpart(rows recovery.Inventory) recovery.Row {
	theirs, key := rows[x.id()], x.Key
	for i := 1; x.Kind == keys && theirs.Hash == "" && i < len(key); i++ {
		if x.Key = key[:i]; key[i-1] != '/' && key[i] != '/' { // a tombstone does not say whether it is that of a prefix
			continue
		}
		if above := rows[x.id()]; above.Kind == deletions && above.Index > theirs.Index {
			theirs = above
		}
	}
	return theirs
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

// change is a row that differs. For a deleted one it has the other side's description.
type change struct {
	row
	difference
}

// changes compares in both directions. Deletions leave no lasting trace, so they show only in the other side's rows.
func (s Server) changes(r *state.Reader, other recovery.Baseline) (list []change) {
	present := map[string]bool{}
	for x := range s.rows(r) {
		if x.Kind != deletions {
			present[x.id()] = true
		}
		if d := x.compare(other); d != covered {
			list = append(list, change{x, d})
		}
	}
	for id, theirs := range other.Rows {
		common := theirs.Hash != "" && theirs.Predates(min(other.Since, r.Index())) // this server may have lagged
		if common && !present[id] && inherits(r, theirs.Kind, other.Since) {
			list = append(list, change{row{Row: theirs}, deleted})
		}
	}
	slices.SortFunc(list, func(a, b change) int { return cmp.Or(a.rank()-b.rank(), cmp.Compare(a.Kind+a.Key, b.Kind+b.Key)) })
	return list
}

// rank puts revoked tokens first, then the other deletions, which free names.
func (c change) rank() int {
	switch {
	case c.difference != deleted:
		return slices.Index(inOrder, c.Kind)
	case !c.revokes():
		return -1
	}
	return -2
}

func (c change) revokes() bool {
	return c.difference == deleted && (c.Kind == tokens || c.Kind == joinTokens)
}

func (c change) what() string {
	if c.difference == deleted {
		return deletionsOf(c.Kind)
	}
	return c.Kind
}

func deletionsOf(kind string) string {
	special := map[string]string{tokens: "revoked tokens", joinTokens: "revoked join tokens", deletions: deletions, "": deletions}
	return cmp.Or(special[kind], "deleted "+kind)
}

// Lacking counts the changes of a state that the other side lacks.
func (s Server) Lacking(r *state.Reader, other recovery.Baseline) recovery.Writes {
	return count(s.changes(r, other), other.Since)
}

func count(changes []change, since uint64) (writes recovery.Writes) {
	for _, c := range changes {
		if c.difference == deleted || c.Index > since { // else only the other side has changed or deleted it
			writes = writes.With(c.what(), 1)
		}
	}
	return writes
}
