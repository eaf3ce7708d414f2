package dnsproxy

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/host/hostclock"

	"github.com/miekg/dns"
)

const (
	tableShards = 64
	shardMax    = 512  // answers per shard
	shardNames  = 1024 // the same when the new answer is about a service or node in the catalog
	shardDrop   = 8    // how many answers a full shard drops

	// tableBytes bounds the size of all answers. Clients can invent names for a large one: below a
	// wildcard, or with other spellings of a service's name.
	tableBytes = 64 << 20
)

// table keeps local answers by name and type. It is bounded: names that clients invent may replace other answers, but
// these are quickly built again from memory.
type table struct {
	bytes  atomic.Int64 // sum of the sizes
	shards [tableShards]struct {
		mu sync.RWMutex // guards m
		m  map[uint64]*answer
		_  [32]byte
	}
}

// slot is the hash of q and of where the client is. The host and each set of networks need answers of their own.
func slot(q *wire.Query) uint64 {
	h := q.Hash
	if q.OnHost {
		h = ^h
	}
	if q.Networks != "" {
		h ^= maphash.String(seed, q.Networks)
	}
	return h
}

var seed = maphash.MakeSeed()

// find is the answer kept for q, fresh or not, or nil.
func (t *table) find(q *wire.Query) *answer {
	if q.OwnProject { // other containers in the client's networks get another answer
		return nil
	}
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
	if a.once || a.rcode == dns.RcodeServerFailure || a.tc || q.Type == dns.TypeANY || q.OwnProject {
		return
	}
	if a.empty && a.set.LastKnown {
		a.useLastKnown(t.find(q))
	}
	a.born = hostclock.Steady(now)
	t.put(q, a)
}

// put stores an answer. Answers about names in the catalog may fill more of the table than others.
func (t *table) put(q *wire.Query, a *answer) {
	a.key, a.networks, a.size = string(q.Key()), q.Networks, estimateSize(a)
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
	drop := 0
	if old := sh.m[h]; old != nil {
		t.bytes.Add(-old.size)
		delete(sh.m, h)
	} else if len(sh.m) >= limit {
		drop = shardDrop
	}
	if total := t.bytes.Add(a.size); drop > 0 || total > tableBytes {
		for k, old := range sh.m { // map order is random enough
			delete(sh.m, k)
			if drop--; t.bytes.Add(-old.size) <= tableBytes && drop <= 0 {
				break
			}
		}
	}
	sh.m[h] = a
}

// estimateSize is about how many bytes the records of a hold.
func estimateSize(a *answer) int64 {
	const overhead = 100 // of a record or an address, beside its body
	size := func(r *record) int64 { return int64(len(r.owner) + len(r.body) + overhead*(1+len(r.extra))) }
	var sum int64
	if len(a.pooled) > 0 { // these are alike, and too many to look at after each change
		sum = int64(len(a.pooled)) * size(a.pooled[0])
	}
	for _, section := range [][]record{a.recs, a.meta} {
		for i := range section {
			sum += size(&section[i])
		}
	}
	return sum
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
