package state

import (
	"iter"
	"regexp"
	"strings"

	"berth"
	"berth/store/radix"

	"github.com/hashicorp/go-memdb"
)

// KVGet returns one key, or nil with the index of the whole key/value store.
func (r *Reader) KVGet(ws memdb.WatchSet, k string) (uint64, *berth.KVEntry) {
	e := get[berth.KVEntry](r.db, ws, tableKV, kvKey(k))
	if e == nil {
		return r.globals(nil).kvIndex(), nil
	}
	return e.ModifyIndex, e
}

func (g *globals) kvIndex() uint64 {
	return max(g.KV, g.Tombstones)
}

// KVList returns all keys that start with prefix, in byte order. The index is that of the last change or deletion of
// such a key or, when there is none, of the whole key/value store.
func (r *Reader) KVList(ws memdb.WatchSet, prefix string) (uint64, []*berth.KVEntry) {
	var entries []*berth.KVEntry
	var idx uint64
	for e := range each[berth.KVEntry](r.db, ws, tableKV, kvKey(prefix)) {
		entries = append(entries, e)
		idx = max(idx, e.ModifyIndex)
	}
	return r.prefixIndex(prefix, idx), entries
}

// KVListIndex returns the index of KVList, and whether the list is empty, without making it.
func (r *Reader) KVListIndex(ws memdb.WatchSet, prefix string) (idx uint64, empty bool) {
	empty = true
	for e := range each[berth.KVEntry](r.db, ws, tableKV, kvKey(prefix)) {
		idx, empty = max(idx, e.ModifyIndex), false
	}
	return r.prefixIndex(prefix, idx), empty
}

// KVMoreThan reports whether more than n keys start with prefix.
func (r *Reader) KVMoreThan(prefix string, n int) bool {
	for range each[berth.KVEntry](r.db, nil, tableKV, kvKey(prefix)) {
		if n--; n < 0 {
			return true
		}
	}
	return false
}

// prefixIndex is the index for a list of the keys with a prefix. idx is the highest index of such a key, 0 when there
// is none. Tombstones of shorter prefixes do not count: they are older than the keys.
func (r *Reader) prefixIndex(prefix string, idx uint64) uint64 {
	if idx == 0 || prefix == "" {
		return r.globals(nil).kvIndex()
	}
	for d := range each[Tombstone](r.db, nil, tableTombstones, kvKey(prefix)) {
		idx = max(idx, d.Index)
	}
	return idx
}

// KVKeys returns the keys that start with prefix, in byte order. With a separator, keys end at the first separator
// after the prefix, and equal ones are returned once.
func (r *Reader) KVKeys(ws memdb.WatchSet, prefix, separator string) (uint64, []string) {
	var keys []string
	var idx uint64
	for e := range each[berth.KVEntry](r.db, ws, tableKV, kvKey(prefix)) {
		idx = max(idx, e.ModifyIndex)
		k := e.Key
		if separator != "" {
			if i := strings.Index(k[len(prefix):], separator); i >= 0 {
				k = k[:len(prefix)+i+len(separator)]
			}
		}
		if len(keys) == 0 || keys[len(keys)-1] != k {
			keys = append(keys, k)
		}
	}
	return r.prefixIndex(prefix, idx), keys
}

// KVDeleted is the index of the last deletion of k or, with below, of any key that starts with k; a reaped tombstone
// may make it too high. A blocking query that finds no key waits until this is larger than its own index.
func (r *Reader) KVDeleted(k string, below bool) uint64 {
	idx := r.globals(nil).Reaped
	if below {
		for d := range each[Tombstone](r.db, nil, tableTombstones, kvKey(k)) {
			idx = max(idx, d.Index)
		}
	}
	for { // the tombstones of k and of its prefixes
		d := longest[Tombstone](r.db, tableTombstones, kvKey(k))
		if d == nil {
			return idx
		}
		idx = max(idx, d.Index)
		k = d.Key[:len(d.Key)-1]
	}
}

// KVHeldBy returns the keys that a session has acquired.
func (r *Reader) KVHeldBy(session string) iter.Seq[*berth.KVEntry] {
	return each[berth.KVEntry](r.db, nil, kvBySession, joinKey(fold(session)))
}

// LockDelay is the time, in Unix nanoseconds, until which a key cannot be locked; 0 when it can be.
func (r *Reader) LockDelay(k string) int64 {
	if d := get[LockDelay](r.db, nil, tableLockDelays, kvKey(k)); d != nil {
		return d.Until
	}
	return 0
}

// LockDelays returns all lock delays, also those that are over and have not been removed yet.
func (r *Reader) LockDelays() iter.Seq[*LockDelay] {
	return each[LockDelay](r.db, nil, tableLockDelays, nil)
}

// HasTombstones is whether Reap(now, upTo) would remove anything.
func (r *Reader) HasTombstones(now int64, upTo uint64) bool {
	if d := first[Tombstone](r.db, tombstonesByIndex, nil); d != nil && d.Index <= upTo {
		return true
	}
	for d := range each[LockDelay](r.db, nil, tableLockDelays, nil) {
		if d.Until <= now {
			return true
		}
	}
	return false
}

// Session returns one session, nil when there is none.
func (r *Reader) Session(ws memdb.WatchSet, id string) (uint64, *berth.Session) {
	s := get[berth.Session](r.db, ws, tableSessions, joinKey(fold(id)))
	if s == nil {
		return r.globals(nil).Sessions, nil
	}
	return s.ModifyIndex, s
}

// Sessions returns the sessions of a node, or all for "".
func (r *Reader) Sessions(ws memdb.WatchSet, node string) (uint64, []*berth.Session) {
	index, k := tableSessions, key(nil)
	if node != "" {
		index, k = sessionsByNode, nodeKey(node)
	}
	var sessions []*berth.Session
	for s := range each[berth.Session](r.db, ws, index, k) {
		sessions = append(sessions, s)
	}
	return r.globals(nil).Sessions, sessions
}

// SessionCursor finds the new sessions of a Store without reading the others. The zero value has seen none.
type SessionCursor struct {
	store *Store
	seen  radix.Tree
}

// Next returns the sessions that s has got since the last call. It may repeat some earlier ones. At the first call with a
// store it returns all, and restarted is true. changed is closed when there may be more.
func (c *SessionCursor) Next(s *Store) (added []*berth.Session, restarted bool, changed <-chan struct{}) {
	if restarted = c.store != s; restarted {
		c.store, c.seen = s, radix.New()
	}
	now := s.Read().db.trees[tableSessions]
	for row := range now.Since(c.seen) {
		added = append(added, row.(*berth.Session))
	}
	c.seen = now
	_, watch := now.Below(nil)
	return added, restarted, watch.Changed()
}

// Coordinates returns the coordinates of a node, or of all for "", one per segment.
func (r *Reader) Coordinates(ws memdb.WatchSet, node string) (uint64, []berth.NodeCoordinate) {
	k := key(nil)
	if node != "" {
		k = nodeKey(node)
	}
	var cs []berth.NodeCoordinate
	for c := range each[berth.NodeCoordinate](r.db, ws, tableCoordinates, k) {
		cs = append(cs, *c)
	}
	return r.globals(nil).Coordinates, cs
}

// Query returns a prepared query by its ID, nil when there is none.
func (r *Reader) Query(ws memdb.WatchSet, id string) (uint64, *berth.PreparedQuery) {
	q := get[preparedQuery](r.db, ws, tableQueries, joinKey(fold(id)))
	if q == nil {
		return r.globals(nil).Queries, nil
	}
	return q.ModifyIndex, &q.PreparedQuery
}

// Queries returns all prepared queries, by ID.
func (r *Reader) Queries(ws memdb.WatchSet) (uint64, []*berth.PreparedQuery) {
	var qs []*berth.PreparedQuery
	for q := range each[preparedQuery](r.db, ws, tableQueries, nil) {
		qs = append(qs, &q.PreparedQuery)
	}
	return r.globals(nil).Queries, qs
}

// QueryLookup finds the prepared query with an ID or a name, or else the template with the longest prefix of the name.
// It returns templates as they are stored, with their compiled regular expression, if any.
func (r *Reader) QueryLookup(idOrName string) (*berth.PreparedQuery, *regexp.Regexp) {
	if idOrName == "" {
		return nil, nil
	}
	if q := get[preparedQuery](r.db, nil, tableQueries, joinKey(fold(idOrName))); q != nil && q.Template.Type == "" {
		return &q.PreparedQuery, nil
	}
	if q := get[preparedQuery](r.db, nil, queriesByName, joinKey(fold(idOrName))); q != nil {
		return &q.PreparedQuery, nil
	}
	q := longest[preparedQuery](r.db, queriesByTemplate, templateKey(idOrName))
	if q == nil || q.Template.Regexp != "" && q.re == nil {
		return nil, nil
	}
	return &q.PreparedQuery, q.re
}

// Autopilot returns autopilot's configuration, nil when none was set.
func (r *Reader) Autopilot() (uint64, *berth.AutopilotConfig) {
	c := get[berth.AutopilotConfig](r.db, nil, tableAutopilot, globalsKey())
	return r.globals(nil).Autopilot, c
}
