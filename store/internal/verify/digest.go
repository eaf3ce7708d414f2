package verify

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"maps"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"berth/store/state"
)

// stateDigest has a hash of each table that has rows. Servers compare it, so a change of its
// definition, or of a row's fields, needs a new membership.FeatureVerify.
type stateDigest map[string]tableDigest

type tableDigest struct {
	Rows int
	Hash string
}

func digestOf(r *state.Reader) (stateDigest, error) {
	handle := &codec.MsgpackHandle{WriteExt: true}
	handle.Canonical = true
	var row []byte
	enc := codec.NewEncoderBytes(&row, handle)
	hashes, rows := map[string]hash.Hash{}, map[string]int{}
	for rec := range r.Records() {
		// These begin at each server's upgrade from a version without them.
		if rec.History != nil || rec.Pin != nil || rec.Roster != nil {
			continue
		}
		if rec.Check != nil { // the first release drops these, so they differ after a rolling upgrade
			check := *rec.Check
			check.StatusSince, check.Until, check.By = 0, 0, ""
			rec.Check = &check
		}
		table := tableOf(&rec)
		enc.ResetBytes(&row)
		if err := enc.Encode(&rec); err != nil {
			return nil, fmt.Errorf("hash a row of %s: %w", table, err)
		}
		if rows[table]++; rows[table] == 1 {
			hashes[table] = sha256.New()
		}
		hashes[table].Write(row)
	}
	out := stateDigest{}
	for table, h := range hashes {
		out[table] = tableDigest{rows[table], hex.EncodeToString(h.Sum(nil))}
	}
	return out, nil
}

func tableOf(rec *state.Record) string {
	switch {
	case rec.Node != nil:
		return "nodes"
	case rec.Service != nil:
		return "services"
	case rec.Check != nil:
		return "checks"
	case rec.KV != nil:
		return "keys"
	case rec.Session != nil:
		return "sessions"
	case rec.Query != nil:
		return "queries"
	case rec.Policy != nil, rec.Role != nil, rec.Token != nil, rec.ACLSettings != nil:
		return "acl"
	case rec.Index != nil:
		return "indexes"
	}
	return "other"
}

// sum is one hash for all tables.
func (d stateDigest) sum() string {
	h := sha256.New()
	for _, table := range slices.Sorted(maps.Keys(d)) {
		fmt.Fprintln(h, table, d[table].Hash)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// differences lists the tables that are not the same in both.
func (d stateDigest) differences(other stateDigest) []string {
	all := maps.Clone(d)
	maps.Copy(all, other)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(table string) bool {
		return d[table] == other[table]
	})
}
