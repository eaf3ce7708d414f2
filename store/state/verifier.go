package state

import (
	"hash/maphash"
	"time"
)

// Verifier refuses the same records as a strict Loader, but builds no state: of most rows it keeps
// only a fingerprint. It is for one goroutine.
type Verifier struct {
	admission
	rules *rules
}

// NewVerifier takes the arguments of `Loader.Strict`.
func NewVerifier(index uint64, _ time.Time) *Verifier {
	return &Verifier{admission{t: New(nil).Begin(), keys: newFingerprints()}, newRules(index)}
}

// Add checks the next record, see `Loader.Add`. The caller may reuse the row afterwards.
func (v *Verifier) Add(rec Record) error {
	if err := v.admit(&rec); err != nil {
		return err
	}
	switch {
	case rec.Service != nil:
		v.keys.add(tableServiceIndex, joinKey(fold(rec.Service.Name)))
	case rec.Query != nil:
		v.t.insert(tableQueries, joinKey(fold(rec.Query.ID)), namesOf(rec.Query))
	}
	return v.rules.check(&rec)
}

// fingerprints is a set of keys that stores a 64-bit hash of each. Two of a million keys collide
// in one of 30 million sets. Each set has its own seed, so the next attempt does not repeat that.
type fingerprints struct {
	seed   maphash.Seed
	hashes map[uint64]struct{}
}

func newFingerprints() *fingerprints {
	return &fingerprints{maphash.MakeSeed(), map[uint64]struct{}{}}
}

func (f *fingerprints) hash(in table, k key) uint64 { return maphash.Bytes(f.seed, k) + uint64(in) }

func (f *fingerprints) has(in table, k key) bool {
	_, ok := f.hashes[f.hash(in, k)]
	return ok
}

// add reports whether the key is new.
func (f *fingerprints) add(in table, k key) bool {
	before := len(f.hashes)
	f.hashes[f.hash(in, k)] = struct{}{}
	return len(f.hashes) > before
}
