package state

import (
	"iter"
	"maps"
	"slices"

	"berth"
	"berth/internal/acl"
	"berth/internal/setting"
)

// QueryDelta is a new, changed or removed prepared query. It is not a Delta, because released replicas refuse a Delta
// of a kind that they do not know.
type QueryDelta struct {
	ID        string
	Query     *berth.PreparedQuery `codec:",omitempty"` // without its Token; nil: removed
	TokenHash string               `codec:",omitempty"`
}

func (q *preparedQuery) delta() QueryDelta {
	public := q.PreparedQuery
	public.Token = ""
	return QueryDelta{ID: fold(q.ID), Query: &public, TokenHash: q.hashOfToken()}
}

func (q *preparedQuery) hashOfToken() string {
	if q.Token == "" {
		return q.tokenHash
	}
	return acl.Hash(q.Token)
}

// QueryTokenHash returns the hash of the token that a prepared query has captured, or "".
func (r *Reader) QueryTokenHash(id string) string {
	if q := get[preparedQuery](r.db, nil, tableQueries, joinKey(fold(id))); q != nil {
		return q.hashOfToken()
	}
	return ""
}

// ReplicaQueries yields all prepared queries as a replica gets them.
func (r *Reader) ReplicaQueries() iter.Seq[QueryDelta] {
	return func(yield func(QueryDelta) bool) {
		for q := range each[preparedQuery](r.db, nil, tableQueries, nil) {
			if !yield(q.delta()) {
				return
			}
		}
	}
}

// HasQueries is false for a replica whose server does not send prepared queries.
func (r *Reader) HasQueries() bool { return !r.globals(nil).LacksQueries }

// completeQueries adds the touched queries to the commit.
func (t *Tx) completeQueries() {
	for i, touched := range t.queries {
		t.touchFailover(&touched.PreparedQuery)
		if setting.Domain.Is(&touched.PreparedQuery) {
			t.change(berth.Change{Domains: true})
		}
		if i > 0 && t.queries[i-1].ID == touched.ID {
			continue
		}
		d := QueryDelta{ID: fold(touched.ID)}
		if q := t.query(d.ID); q != nil {
			d = q.delta()
		}
		t.pending.Queries = append(t.pending.Queries, d)
	}
}

// applyQueries removes all the rows before it stores any. The deltas may begin before the replica's snapshot, and one
// by one they could give two queries the same name for a moment, which would corrupt the index of names.
func (t *Tx) applyQueries(idx uint64, deltas []QueryDelta) {
	if len(deltas) == 0 || t.g.LacksQueries {
		return
	}
	last := make(map[string]QueryDelta, len(deltas))
	for _, d := range deltas {
		last[d.ID] = d
		if old := t.query(d.ID); old != nil {
			t.dropQuery(idx, old)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(last)) {
		if d := last[id]; d.Query != nil {
			row, _ := compileQuery(d.Query) // as on the server, a bad expression matches nothing
			row.tokenHash = d.TokenHash
			t.putQuery(max(idx, row.ModifyIndex), row)
		}
	}
}

// AddQueries stores the prepared queries of a replica.
func (l *Loader) AddQueries(queries []QueryDelta) { l.t.applyQueries(0, queries) }

// DropQueries is Store.DropQueries for the new store.
func (l *Loader) DropQueries() { l.t.dropQueries() }

// DropQueries removes the prepared queries from a replica that will not learn of their changes. HasQueries is false
// from then on.
func (s *Store) DropQueries() {
	t := s.Begin()
	t.dropQueries()
	t.Commit(s.Index())
}

func (t *Tx) dropQueries() {
	for q := range each[preparedQuery](t.db, nil, tableQueries, nil) {
		t.dropQuery(0, q)
	}
	t.g.LacksQueries, t.gDirty = true, true
}
