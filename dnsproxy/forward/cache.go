package forward

import (
	"sync"
	"sync/atomic"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/host/hostclock"

	"github.com/miekg/dns"
)

const cacheShards = 64

// cache keeps forwarded answers in wire form, bounded by count and bytes.
type cache struct {
	cfg    atomic.Pointer[CacheConfig]
	ahead  atomic.Int64 // added to the clock, by tests
	shards [cacheShards]cacheShard

	recovered atomic.Int64 // clock when upstreams came back: earlier failures do not count

	expired, evicted atomic.Uint64
	refresh          func(*entry, *wire.Query) // called when an entry in use expires soon
}

type cacheShard struct {
	mu    sync.RWMutex // guards what follows
	m     map[uint64]*entry
	bytes int
}

func newCache(cfg CacheConfig) *cache {
	c := &cache{}
	c.cfg.Store(&cfg)
	for i := range c.shards {
		c.shards[i].m = map[uint64]*entry{}
	}
	return c
}

// clock is now on the cache's monotonic clock, which counts a suspend as the records' TTLs do.
func (c *cache) clock(now time.Time) int64 { return hostclock.Steady(now) + c.ahead.Load() }

// slot is the hash of q and of the flags that need answers of their own.
func slot(q *wire.Query) uint64 {
	h := q.Hash
	if q.DO {
		h ^= 0x9e3779b97f4a7c15
	}
	if q.CD() {
		h ^= 0xc2b2ae3d27d4eb4f
	}
	return h
}

// find is the entry for q, fresh or not, or nil.
func (c *cache) find(q *wire.Query) *entry {
	h := slot(q)
	sh := &c.shards[h%cacheShards]
	sh.mu.RLock()
	e := sh.m[h]
	sh.mu.RUnlock()
	if e == nil || e.key != string(q.Key()) || e.do != q.DO || e.cd != q.CD() {
		return nil
	}
	return e
}

// age is how many whole seconds ago e was stored; false: e has expired.
func (c *cache) age(e *entry, clock int64) (uint32, bool) {
	age := uint32((clock - e.stored) / int64(time.Second))
	return age, age < e.life && !e.superseded() && (e.rcode != dns.RcodeServerFailure || e.stored >= c.recovered.Load())
}

// resting tells whether a refresh of e failed so lately that the next one has to wait.
func (c *cache) resting(e *entry, now time.Time) bool {
	failed, clock := e.failed.Load(), c.clock(now)
	return failed != 0 && clock-failed < int64(staleRetry) && failed >= c.recovered.Load()
}

// fresh is the entry for q that has not expired, with its age, or nil.
func (c *cache) fresh(q *wire.Query, now time.Time) (*entry, uint32) {
	e := c.find(q)
	if e == nil {
		return nil, 0
	}
	clock := c.clock(now)
	age, ok := c.age(e, clock)
	if !ok {
		return nil, 0
	}
	e.used.Store(clock)
	return e, age
}

// answer is the reply to q from an entry that has not expired, or nil.
func (c *cache) answer(q *wire.Query, out []byte, now time.Time) []byte {
	e := c.find(q)
	if e == nil {
		return nil
	}
	clock := c.clock(now)
	age, ok := c.age(e, clock)
	if !ok {
		return nil
	}
	hits := e.hits.Add(1)
	e.used.Store(clock)
	if hits >= 3 && age >= e.life-e.life/10 && c.refresh != nil && e.life >= 10 && e.refreshing.CompareAndSwap(false, true) {
		c.refresh(e, q)
	}
	reply, _ := e.write(q, out, age, false)
	return reply
}

// put stores e for q in place of what is there.
func (c *cache) put(q *wire.Query, e *entry, now time.Time) {
	cfg := c.cfg.Load()
	if cfg.Entries < 0 {
		return
	}
	e.stored = c.clock(now)
	e.used.Store(e.stored)
	h := slot(q)
	sh := &c.shards[h%cacheShards]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if old := sh.m[h]; old != nil {
		sh.bytes -= old.bytes()
		delete(sh.m, h)
	}
	if e.life == 0 {
		return // not to be kept, and newer than the entry that was there
	}
	sh.m[h] = e
	sh.bytes += e.bytes()
	for len(sh.m) > 1 && (len(sh.m) > max(cfg.Entries/cacheShards, 1) || sh.bytes > cfg.Bytes/cacheShards) {
		c.evict(sh, e)
	}
}

// stale is an entry for q that may be used when upstreams fail, though it may have expired, or nil.
func (c *cache) stale(q *wire.Query, now time.Time) *entry {
	e, cfg := c.find(q), c.cfg.Load()
	if e == nil || cfg.StaleFor <= 0 || e.rcode == dns.RcodeServerFailure || e.superseded() {
		return nil
	}
	if c.clock(now)-e.stored > int64(time.Duration(e.life)*time.Second+cfg.StaleFor) {
		return nil
	}
	return e
}

// putFailure remembers for a few seconds that q could not be answered (RFC 9520). It never replaces an answer, but
// delays its next refresh.
func (c *cache) putFailure(q *wire.Query, ede uint16, now time.Time) {
	life := uint32(failureTTL)
	if old := c.find(q); old != nil {
		if old.rcode != dns.RcodeServerFailure {
			old.failed.Store(c.clock(now))
			return
		}
		life = min(2*old.life, failureLimit)
	}
	c.put(q, &entry{key: string(q.Key()), do: q.DO, cd: q.CD(), rcode: dns.RcodeServerFailure, ede: ede, life: life}, now)
}

// evict drops the least recently used of a few entries, but never latest.
func (c *cache) evict(sh *cacheShard, latest *entry) {
	var victim uint64
	var worst *entry
	n := 0
	for h, e := range sh.m { // map order is random enough for a sample
		if e == latest {
			continue
		}
		if worst == nil || e.used.Load() < worst.used.Load() {
			victim, worst = h, e
		}
		if n++; n == 6 {
			break
		}
	}
	if worst != nil {
		delete(sh.m, victim)
		sh.bytes -= worst.bytes()
		c.evicted.Add(1)
	}
}

// sweep drops entries that are too old even when upstreams fail.
func (c *cache) sweep(now time.Time) {
	clock := c.clock(now)
	stale := max(c.cfg.Load().StaleFor, 0)
	for i := range c.shards {
		sh := &c.shards[i]
		sh.mu.Lock()
		for h, e := range sh.m {
			keep := stale
			if e.rcode == dns.RcodeServerFailure {
				keep = failureLimit * time.Second
			}
			if clock-e.stored > int64(time.Duration(e.life)*time.Second+keep) {
				delete(sh.m, h)
				sh.bytes -= e.bytes()
				c.expired.Add(1)
			}
		}
		sh.mu.Unlock()
	}
}

// purge drops all entries whose wire name ends in the given one; the root is all.
func (c *cache) purge(zone []byte) int {
	n := 0
	for i := range c.shards {
		sh := &c.shards[i]
		sh.mu.Lock()
		for h, e := range sh.m {
			if _, ok := wire.Suffix([]byte(e.key[:len(e.key)-2]), zone); ok {
				delete(sh.m, h)
				sh.bytes -= e.bytes()
				n++
			}
		}
		sh.mu.Unlock()
	}
	return n
}

// size is how many entries and bytes are kept.
func (c *cache) size() (entries, bytes int) {
	for i := range c.shards {
		c.shards[i].mu.RLock()
		entries += len(c.shards[i].m)
		bytes += c.shards[i].bytes
		c.shards[i].mu.RUnlock()
	}
	return entries, bytes
}
