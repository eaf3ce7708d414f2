package userdata

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"

	"berth/internal/join/recovery"
	"berth/store/state"
)

func shortHash(format string, args ...any) string {
	sum := sha256.Sum256(fmt.Appendf(nil, format, args...))
	return base64.RawStdEncoding.EncodeToString(sum[:9])
}

func (x row) id() string {
	if x.kind == deletions {
		x.kind = keys
	}
	return shortHash("%s/%s", x.kind, x.name)
}

// hash goes by the content only for keys, since only they can be imported under another index.
func (x row) hash() string {
	switch x.kind {
	case deletions:
		return ""
	case keys:
		return shortHash("%d/%s", x.kv.Flags, x.kv.Value)
	}
	return fmt.Sprint(x.index)
}

// Inventory describes a state for a server that compares its own with it.
func (s Server) Inventory(r *state.Reader) recovery.Inventory {
	all := recovery.Inventory{}
	for x := range s.lasting(r) {
		if id := x.id(); x.index >= all[id].Index { // a key may be newer than the tombstone of its name as a prefix
			all[id] = recovery.Row{Hash: x.hash(), Index: x.index}
		}
	}
	return all
}

// difference is how a row stands to the other side.
type difference int

const (
	covered  difference = iota // the other side has it, or has replaced it
	onlyHere                   // only this side has changed it
	disputed                   // both have changed it, or the other has lost it in an unknown way
)

func (x row) compare(other recovery.Baseline) difference {
	theirs := other.Rows[x.id()]
	changedHere, changedThere := x.index > other.Since, theirs.Index > other.Since
	switch {
	case x.kind == deletions && (!changedHere || other.Since == 0):
		return covered
	case other.Rows == nil && !changedHere, x.kind != deletions && theirs.Hash == x.hash():
		return covered
	case changedHere == changedThere:
		return disputed
	case changedHere:
		return onlyHere
	}
	return covered
}

// Lacking counts what a state has and the other side lacks.
func (s Server) Lacking(r *state.Reader, other recovery.Baseline) (writes recovery.Writes) {
	for x := range s.lasting(r) {
		if x.compare(other) != covered {
			writes = writes.With(x.kind)
		}
	}
	return writes
}
