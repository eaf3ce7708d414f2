package reads

import (
	"context"

	"github.com/hashicorp/go-memdb"

	"berth"
	"berth/store/state"
)

// KVGet gives one key; nil: missing.
func (s *Reader) KVGet(ctx context.Context, key string, o berth.QueryOptions) (*berth.KVEntry, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (idx uint64, out *berth.KVEntry) {
		idx, out = r.KVGet(ws, key)
		return s.stillNothing(r, o, out == nil, key, false, idx), out
	})
}

// stillNothing returns idx, the index of a read of key. If there was no key at o.MinIndex and there still is none, it returns
// a lower index, so that a change to another key does not wake this reader. A restore removes keys without
// tombstones, so that is known only for later indexes.
func (s *Reader) stillNothing(
	r *state.Reader, o berth.QueryOptions, empty bool, key string, below bool, idx uint64,
) uint64 {
	if empty && o.MinIndex > s.source.State().Replaced() && r.KVDeleted(key, below) <= o.MinIndex {
		return min(idx, o.MinIndex)
	}
	return idx
}

// KVList gives all keys below a prefix.
func (s *Reader) KVList(ctx context.Context, prefix string, o berth.QueryOptions) (out []*berth.KVEntry, m berth.QueryMeta, err error) {
	m, err = s.readPrefix(ctx, prefix, o, func(r *state.Reader) (idx uint64, empty bool) {
		idx, out = r.KVList(nil, prefix)
		out = s.lastEntries.share(out)
		return idx, len(out) == 0
	})
	return out, m, err
}

// readPrefix is read for the keys below a prefix. It collects them only after the wait, so that
// blocking queries hold no lists.
func (s *Reader) readPrefix(ctx context.Context, prefix string, o berth.QueryOptions,
	collect func(*state.Reader) (idx uint64, empty bool)) (m berth.QueryMeta, err error) {
	if err := s.source.Readable(o.Consistency == berth.ConsistencyConsistent); err != nil {
		return berth.QueryMeta{Index: 1}, err
	}
	pace := pacer{long: s.source.State().Read().KVMoreThan(prefix, longList)}
	if o.MinIndex > 0 {
		m, err = s.await(ctx, o, &pace, func(ws memdb.WatchSet, r *state.Reader) uint64 {
			idx, empty := r.KVListIndex(ws, prefix)
			return s.stillNothing(r, o, empty, prefix, true, idx)
		})
		if err != nil {
			return m, err
		}
	}
	err = pace.run(ctx, func() {
		r := s.source.State().Read()
		idx, empty := collect(r)
		m = s.source.Meta(s.stillNothing(r, o, empty, prefix, true, idx))
	})
	return m, err
}

// KVKeys returns the names of the keys below a prefix. With a separator, a name ends after its first separator.
func (s *Reader) KVKeys(ctx context.Context, prefix, separator string, o berth.QueryOptions) (out []string, m berth.QueryMeta, err error) {
	m, err = s.readPrefix(ctx, prefix, o, func(r *state.Reader) (idx uint64, empty bool) {
		idx, out = r.KVKeys(nil, prefix, separator)
		out = s.lastKeys.share(out)
		return idx, len(out) == 0
	})
	return out, m, err
}

// Session gives one session; nil: unknown.
func (s *Reader) Session(ctx context.Context, id string, o berth.QueryOptions) (*berth.Session, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, *berth.Session) {
		return r.Session(ws, id)
	})
}

// Sessions gives the sessions of a node, or all for "".
func (s *Reader) Sessions(ctx context.Context, node string, o berth.QueryOptions) ([]*berth.Session, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.Session) {
		return r.Sessions(ws, node)
	})
}

// Coordinates gives the network coordinates of a node, or of all for "".
func (s *Reader) Coordinates(ctx context.Context, node string, o berth.QueryOptions) ([]berth.NodeCoordinate, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, []berth.NodeCoordinate) {
		return r.Coordinates(ws, node)
	})
}

// Query gives a stored prepared query by ID or name; nil: unknown.
func (s *Reader) Query(ctx context.Context, idOrName string, o berth.QueryOptions) (*berth.PreparedQuery, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (idx uint64, out *berth.PreparedQuery) {
		if idx, out = r.Query(ws, idOrName); out != nil {
			return idx, out
		}
		var all []*berth.PreparedQuery
		idx, all = r.Queries(ws)
		for _, q := range all {
			if q.Name != "" && q.Name == idOrName {
				return q.ModifyIndex, q
			}
		}
		return idx, out
	})
}

// Queries gives all prepared queries.
func (s *Reader) Queries(ctx context.Context, o berth.QueryOptions) ([]*berth.PreparedQuery, berth.QueryMeta, error) {
	return read(ctx, s, o, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.PreparedQuery) {
		return r.Queries(ws)
	})
}

// TxnRead runs a transaction that only reads.
func (s *Reader) TxnRead(ctx context.Context, ops []berth.TxnOp, o berth.QueryOptions) (out berth.TxnResponse, m berth.QueryMeta, err error) {
	o.MinIndex = 0
	return read(ctx, s, o, func(_ memdb.WatchSet, r *state.Reader) (uint64, berth.TxnResponse) {
		return r.Index(), r.TxnRead(ops)
	})
}
