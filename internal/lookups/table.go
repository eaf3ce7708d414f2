// Package lookups records which clients have asked DNS for which services. DESIGN.md says how it stays small and fast.
package lookups

import (
	"encoding/binary"
	"hash/maphash"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"berth/internal/host/hostclock"
)

// Result is the outcome of a query.
type Result uint8

// The zero Result is that of a name that is not about a service.
const (
	Answered Result = iota + 1
	NoData          // no record of that type, as for AAAA with IPv4 instances
	Down            // no healthy instance
	Failed          // SERVFAIL
	NotFound
)

// Mark is all that a cached response stores for the table. It has no pointers, because clients can fill that cache.
type Mark struct {
	Result Result
	// UpdateOnly creates no row: the name may be anything to which a resolver has appended a search domain.
	UpdateOnly bool
	services   uint16 // a hash, to notice that the name has moved to another service; 0: Subject.Exists is false
}

func (m Mark) bits() uint32 { return uint32(m.services)<<8 | uint32(m.Result) }

// Subject is what a name is about.
type Subject struct {
	Services   []string // in lower case; a container's name may have several
	Datacenter string   // "" is this one
	Exists     bool     // otherwise Services has what the client asked for
	Short      bool     // the client gave a single label, which need not mean a service
	Query      bool     // the name is a prepared query's
}

// Mark returns the mark of a response about s.
func (s Subject) Mark(result Result) Mark {
	m := Mark{Result: result, UpdateOnly: len(s.Services) == 0}
	if s.Exists {
		for _, name := range s.Services {
			m.services += uint16(maphash.String(seed, name))
		}
		m.services = max(m.services, 1)
	}
	return m
}

var seed = maphash.MakeSeed()

// row counts the queries of one client for one name. Times are from hostclock.Steady.
type row struct {
	addr  netip.Addr
	name  string // in wire format
	next  atomic.Pointer[row]
	count atomic.Uint64
	last  atomic.Int64
	mark  atomic.Uint32

	// Table.mu guards the rest.
	closed    bool // the client has given up the address, so the row is in no bucket
	elsewhere bool // the client's search list went on to a name that resolved
	Subject
	container string
	first     int64
	attempts  attempts
}

func (r *row) result() Result { return Result(r.mark.Load() & 0xff) }

// Table is an agent's record. The zero value is ready, and off. All methods may be called from any goroutine.
type Table struct {
	on      atomic.Bool
	buckets [4096]atomic.Pointer[row] // read without mu
	misses  [1024]atomic.Bool         // by a hash of the first label: a name was just not found
	refused atomic.Uint64             // see refusal
	dropped atomic.Bool               // a service's row is missing

	mu      sync.Mutex
	pools   [len(poolSizes)]pool
	names   map[uint64]int // number of rows by row.group
	owners  map[netip.Addr]Container
	changed map[uint64]int64 // when a service last changed, by the hash of its name
	since   int64
}

// On reports whether queries are recorded.
func (t *Table) On() bool { return t.on.Load() }

// Switch turns recording on or off. Turning it off discards all rows.
func (t *Table) Switch(on bool, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.on.Swap(on) == on {
		return
	}
	for i := range t.buckets {
		t.buckets[i].Store(nil)
	}
	clear(t.pools[:])
	t.names, t.since = map[uint64]int{}, hostclock.Steady(now)
	t.refused.Store(0)
	t.dropped.Store(false)
}

func hashAddr(addr netip.Addr, hash uint64) uint64 {
	const odd = 0x9e3779b97f4a7c15
	b := addr.As16()
	return ((hash^binary.BigEndian.Uint64(b[:8]))*odd ^ binary.BigEndian.Uint64(b[8:])) * odd
}

func (t *Table) bucket(addr netip.Addr, nameHash uint64) *atomic.Pointer[row] {
	return &t.buckets[hashAddr(addr, nameHash)>>52] // a product's high bits are the well mixed ones
}

func (t *Table) find(addr netip.Addr, name []byte) *row {
	r := t.bucket(addr, maphash.Bytes(seed, name)).Load()
	for r != nil && (r.addr != addr || r.name != string(name)) {
		r = r.next.Load()
	}
	return r
}

// Note counts a query for a name in wire format. It calls subject only if the row is new, or its service has changed.
func (t *Table) Note(client netip.Addr, name []byte, m Mark, at time.Time, subject func() Subject) {
	now, r := hostclock.Steady(at), t.find(client, name)
	if r == nil && (m.UpdateOnly || t.refused.Load() == refusal(client, m, now)) {
		return
	}
	if r != nil && m.services != 0 && r.shows(m) {
		r.count.Add(1)
		if since := now - r.last.Load(); since < 0 || since > int64(time.Millisecond) { // a store costs more
			r.last.Store(now)
		}
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if r = t.rowFor(client, name, m, now, subject); r == nil {
		return
	}
	r.count.Add(1)
	r.last.Store(now)
	if !r.shows(m) {
		r.mark.Store(m.bits())
	}
	if !r.Exists && !r.elsewhere {
		r.attempts.add(now)
		t.miss(name).Store(true)
	}
}

// shows reports whether m changes nothing. Resolvers ask for A and AAAA, and one answer is enough.
func (r *row) shows(m Mark) bool {
	have := r.mark.Load()
	return have == m.bits() || m.Result == NoData && have == Mark{Result: Answered, services: m.services}.bits()
}

// rowFor finds or creates a row; nil: there is no room. The row of a service that was removed keeps its subject.
func (t *Table) rowFor(client netip.Addr, name []byte, m Mark, now int64, subject func() Subject) *row {
	old := t.find(client, name)
	if !t.On() || old != nil && (m.services == 0 || old.mark.Load()>>8 == uint32(m.services)) {
		return old
	}
	container := t.owners[client].Name
	if p := poolOf(client, container, m.services != 0); old == nil && t.staysFull(p, now) {
		t.noteDropped(m.services != 0)
		t.refused.Store(refusal(client, m, now))
		return nil
	}
	r := &row{addr: client, name: string(name), Subject: subject(), container: container, first: now}
	if len(r.Services) == 0 { // the catalog has changed since the response was built
		return nil
	}
	if old != nil {
		t.remove(old)
		if slices.Equal(old.Services, r.Services) {
			r.first = old.first
			r.count.Store(old.count.Load())
		}
	}
	if !t.insert(r, now) {
		return nil
	}
	return r
}

func (t *Table) link(r *row) {
	b := t.bucket(r.addr, maphash.String(seed, r.name))
	r.next.Store(b.Load())
	b.Store(r)
}

// unlink leaves r.next as it is, for a reader that is at r.
func (t *Table) unlink(r *row) {
	for p := t.bucket(r.addr, maphash.String(seed, r.name)); p.Load() != nil; p = &p.Load().next {
		if p.Load() == r {
			p.Store(r.next.Load())
			return
		}
	}
}
