package dnsproxy

import (
	"hash/maphash"
	"sync"
	"time"

	"berth/dnsproxy/wire"

	"github.com/miekg/dns"
)

const (
	tableShards = 64
	shardMax    = 512  // answers per shard
	shardNames  = 1024 // the same when the new answer is about a service or node in the catalog
	shardDrop   = 8    // how many answers a full shard drops
)

// table keeps local answers by name and type. It is bounded: names that clients invent may replace other answers, but
// these are quickly built again from memory.
type table struct {
	shards [tableShards]struct {
		mu sync.RWMutex // guards m
		m  map[uint64]*answer
		_  [32]byte
	}
}

// slot is the hash of q and of the client's networks, which need answers of their own.
func slot(q *wire.Query) uint64 {
	if q.Networks == "" {
		return q.Hash
	}
	return q.Hash ^ maphash.String(seed, q.Networks)
}

var seed = maphash.MakeSeed()

// find is the answer kept for q, fresh or not, or nil.
func (t *table) find(q *wire.Query) *answer {
	h := slot(q)
	sh := &t.shards[h%tableShards]
	sh.mu.RLock()
	a := sh.m[h]
	sh.mu.RUnlock()
	if a == nil || a.key != string(q.Key()) || a.networks != q.Networks {
		return nil
	}
	return a
}

// keep stores an answer for the next question of the same name and type, unless it is only true for now.
func (t *table) keep(q *wire.Query, a *answer, now time.Time) {
	if a.rcode == dns.RcodeServerFailure || a.tc || q.Type == dns.TypeANY {
		return
	}
	if a.empty && a.set.zone.EmptyService == EmptyLastKnown {
		if old := t.find(q); old != nil && old.count() > 0 && old.set == a.set {
			version, seen := a.version, a.seen
			*a = *old
			a.version, a.seen = version, seen
		}
	}
	a.born = now.UnixNano()
	t.put(q, a)
}

// put stores an answer. Answers about names in the catalog may fill more of the table than others.
func (t *table) put(q *wire.Query, a *answer) {
	a.key, a.networks = string(q.Key()), q.Networks
	h := slot(q)
	sh := &t.shards[h%tableShards]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.m == nil {
		sh.m = map[uint64]*answer{}
	}
	limit := shardMax
	if a.own {
		limit = shardNames
	}
	if sh.m[h] == nil && len(sh.m) >= limit {
		n := 0
		for k := range sh.m { // map order is random enough
			delete(sh.m, k)
			if n++; n == shardDrop {
				break
			}
		}
	}
	sh.m[h] = a
}

// len is how many answers are kept.
func (t *table) len() int {
	n := 0
	for i := range t.shards {
		t.shards[i].mu.RLock()
		n += len(t.shards[i].m)
		t.shards[i].mu.RUnlock()
	}
	return n
}
