package lookups

import (
	"net/netip"
	"slices"
	"time"

	"berth/internal/host/hostclock"
)

// Container is the owner of an address. The zero value is none.
type Container struct {
	ID, Name string
	Aliases  []string // the names that Docker's resolver answers for it
	Started  time.Time
}

// startSlack allows for engines that take a container's start time when its program already runs.
const startSlack = 250 * time.Millisecond

// SetOwner says which container has an address now. The rows of the previous owner keep its name. A program's first
// query is often faster than the inspect after its start, so the new owner gets what the address has asked since then.
func (t *Table) SetOwner(addr netip.Addr, c Container, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.owners[addr]
	if t.owners == nil {
		t.owners = map[netip.Addr]Container{}
	}
	if t.owners[addr] = c; c.ID == "" {
		delete(t.owners, addr)
	}
	if old.ID == c.ID && old.Name == c.Name {
		return
	}
	t.refused.Store(0)
	started := hostclock.Steady(now) - int64(now.Sub(c.Started)) // the engine has only a date
	if old.ID == "" {
		started -= int64(startSlack)
	}
	for _, r := range t.rows(func(r *row) bool { return r.addr == addr && !r.closed }) {
		t.remove(r)
		before, after := r.clone(), r.clone()
		after.container = c.Name
		switch {
		case old.ID == c.ID, c.ID != "" && r.first >= started:
			t.insert(after, hostclock.Steady(now))
		case c.ID != "" && r.last.Load() >= started: // both have asked, and only the last query is surely the new one's
			after.first, after.attempts = r.last.Load(), attempts{}
			after.count.Store(1)
			t.insert(after, hostclock.Steady(now))
			before.count.Store(max(r.count.Load()-1, 1))
			before.last.Store(started)
			t.close(before, now)
		default:
			t.close(before, now)
		}
	}
}

// close stores the row of a client that has lost its address. A container that restarts forever has one such row.
func (t *Table) close(r *row, now time.Time) {
	r.closed = true
	for _, earlier := range t.pools[r.pool()].rows {
		if earlier.closed && earlier.key() == r.key() && slices.Equal(earlier.Services, r.Services) {
			t.remove(earlier)
			r.absorb(earlier)
			break
		}
	}
	t.insert(r, hostclock.Steady(now))
}

// rowKey is the same for a container's rows of a name, whichever addresses it has had.
type rowKey struct {
	container, name string
	addr            netip.Addr
}

func (r *row) key() rowKey {
	if r.container != "" {
		return rowKey{container: r.container, name: r.name}
	}
	return rowKey{addr: r.addr, name: r.name}
}

func (r *row) clone() *row {
	c := &row{
		addr: r.addr, name: r.name, closed: r.closed, elsewhere: r.elsewhere,
		Subject: r.Subject, container: r.container, first: r.first, attempts: r.attempts,
	}
	c.count.Store(r.count.Load())
	c.last.Store(r.last.Load())
	c.mark.Store(r.mark.Load())
	return c
}

// absorb adds an earlier row to r, which is not in the table.
func (r *row) absorb(earlier *row) {
	r.count.Add(earlier.count.Load())
	r.first, r.elsewhere = min(r.first, earlier.first), r.elsewhere || earlier.elsewhere
	all := earlier.attempts
	for _, at := range r.attempts {
		all.add(at)
	}
	r.attempts = all
}
