package lookups

import (
	"cmp"
	"hash/maphash"
	"net/netip"
	"slices"
	"time"
)

// Rows compete only within their pool. Clients can invent names and source addresses, but not services and containers.
const (
	poolLocal = iota // this host and its containers
	poolOthers
	poolLocalUnknown // the same for names that are no service's
	poolOthersUnknown
)

var poolSizes = [...]int{poolLocal: 2048, poolOthers: 512, poolLocalUnknown: 192, poolOthersUnknown: 64}

const (
	// maxNames limits one client's names for one service, which a wildcard makes endless, and its unknown names.
	maxNames = 16

	keepUnknown = 10 * time.Minute // after the last query
	idleAfter   = 24 * time.Hour
	sweepEvery  = time.Second // at most, so that a flood does not pay for a sort with each query
)

type pool struct {
	rows  []*row
	swept int64
}

func (r *row) pool() int { return poolOf(r.addr, r.container, r.Exists) }

func poolOf(addr netip.Addr, container string, exists bool) int {
	p := poolOthers
	if container != "" || addr == netip.AddrFrom4([4]byte{127, 0, 0, 1}) || addr == netip.IPv6Loopback() {
		p = poolLocal
	}
	if !exists {
		p += poolLocalUnknown
	}
	return p
}

// group is the same for the rows that share maxNames.
func (r *row) group() uint64 {
	service := ""
	if r.Exists {
		service = r.Services[0]
	}
	return hashAddr(r.addr, maphash.Comparable(seed, [2]string{r.container, service}))
}

func (r *row) expired(now int64) bool { return !r.Exists && now-r.last.Load() > int64(keepUnknown) }

func (p *pool) sweepDue(now int64) bool { return time.Duration(now-p.swept).Abs() >= sweepEvery }

func (t *Table) staysFull(pool int, now int64) bool {
	return len(t.pools[pool].rows) >= poolSizes[pool] && !t.pools[pool].sweepDue(now)
}

// refusal identifies a client that has just found its pool full. For 17 ms its further names need no lock.
func refusal(client netip.Addr, m Mark, now int64) uint64 {
	return hashAddr(client, uint64(now>>24)<<1|uint64(min(m.services, 1)))
}

// insert reports whether there was room for r.
func (t *Table) insert(r *row, now int64) bool {
	p, size, group := &t.pools[r.pool()], poolSizes[r.pool()], r.group()
	full := func() bool { return len(p.rows) >= size || !r.closed && t.names[group] >= maxNames }
	if full() && p.sweepDue(now) {
		t.sweep(p, size, now)
	}
	if full() {
		t.noteDropped(r.Exists)
		return false
	}
	p.rows = append(p.rows, r)
	if !r.closed {
		t.names[group]++
		t.link(r)
	}
	return true
}

// noteDropped leaves out unknown names: no service's list is incomplete without them.
func (t *Table) noteDropped(exists bool) {
	if exists {
		t.dropped.Store(true)
	}
}

func (t *Table) remove(r *row) {
	p := &t.pools[r.pool()]
	i := slices.Index(p.rows, r)
	p.rows = slices.Delete(p.rows, i, i+1)
	if r.closed {
		return
	}
	t.unlink(r)
	group := r.group()
	if t.names[group]--; t.names[group] == 0 {
		delete(t.names, group)
	}
}

// sweep frees a sixteenth of a full pool: first the rows of clients that are gone or idle, then the newest. So a flood
// replaces its own rows, where least-recently-used would replace all others.
func (t *Table) sweep(p *pool, size int, now int64) {
	p.swept = now
	type ranked struct {
		*row
		tier, order int64
	}
	var list []ranked
	for _, r := range slices.Clone(p.rows) {
		switch last := r.last.Load(); {
		case r.expired(now):
			t.remove(r)
		case r.closed:
			list = append(list, ranked{r, 0, last})
		case now-last > int64(idleAfter):
			list = append(list, ranked{r, 1, last})
		default:
			list = append(list, ranked{r, 2, -r.first})
		}
	}
	if len(list) < size {
		return
	}
	slices.SortFunc(list, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.tier, b.tier), cmp.Compare(a.order, b.order))
	})
	for i, r := range list[:size/16] {
		if i > 0 && r.tier != list[0].tier {
			break
		}
		t.remove(r.row)
		t.noteDropped(r.Exists)
	}
}

// rows returns those that match, so that the caller may change the pools.
func (t *Table) rows(match func(*row) bool) (list []*row) {
	for i := range t.pools {
		for _, r := range t.pools[i].rows {
			if match(r) {
				list = append(list, r)
			}
		}
	}
	return list
}
