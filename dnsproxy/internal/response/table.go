package response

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

// Table keeps responses by name and type. It is bounded: names that clients invent may replace other answers, but
// these are quickly built again from memory.
type Table struct {
	bytes  atomic.Int64 // sum of the sizes
	shards [tableShards]struct {
		mu sync.RWMutex // guards m
		m  map[uint64]*Response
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

// Find is the answer kept for q, fresh or not, or nil.
func (t *Table) Find(q *wire.Query) *Response {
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

// Keep stores an answer for the next question of the same name and type, unless it is only true for now.
func (t *Table) Keep(q *wire.Query, a *Response, now time.Time) {
	if a.Once || a.Rcode == dns.RcodeServerFailure || a.RetryTCP || q.Type == dns.TypeANY || q.OwnProject {
		return
	}
	if a.Empty && a.Settings.LastKnown {
		a.useLastKnown(t.Find(q))
	}
	a.born = hostclock.Steady(now)
	t.put(q, a)
}

// put stores an answer. Answers about names in the catalog may fill more of the table than others.
func (t *Table) put(q *wire.Query, a *Response) {
	a.key, a.networks, a.size = string(q.Key()), q.Networks, estimateSize(a)
	h := slot(q)
	sh := &t.shards[h%tableShards]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.m == nil {
		sh.m = map[uint64]*Response{}
	}
	limit := shardMax
	if a.Own {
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
func estimateSize(a *Response) int64 {
	const overhead = 100 // of a record or an address, beside its body
	size := func(r *Record) int64 { return int64(len(r.Owner) + len(r.Body) + overhead*(1+len(r.Extra))) }
	var sum int64
	if len(a.Pooled) > 0 { // these are alike, and too many to look at after each change
		sum = int64(len(a.Pooled)) * size(a.Pooled[0])
	}
	for _, section := range [][]Record{a.Records, a.Meta} {
		for i := range section {
			sum += size(&section[i])
		}
	}
	return sum
}

// Len is how many answers are kept.
func (t *Table) Len() int {
	n := 0
	for i := range t.shards {
		t.shards[i].mu.RLock()
		n += len(t.shards[i].m)
		t.shards[i].mu.RUnlock()
	}
	return n
}
