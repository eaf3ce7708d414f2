package lookups

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"berth"
	"berth/internal/host/hostclock"
	"berth/internal/text/spelling"
)

const (
	attemptLength = 5 * time.Second // the queries of one lookup: its types, search domains and retries
	maxPause      = 2 * time.Minute // of a client that keeps asking

	rememberRemoved = 24 * time.Hour
	maxRemembered   = 2048 // services
)

// attempts are the times of a client's last lookups of a name, oldest first.
type attempts [3]int64

func (a *attempts) add(now int64) {
	if now-a[2] >= int64(attemptLength) {
		*a = attempts{a[1], a[2], now}
	}
}

// ongoing limits each pause, not their sum, so that a steady client never opens and closes a problem in turn.
func (a attempts) ongoing(now int64) bool {
	return max(a[1]-a[0], a[2]-a[1], now-a[2]) <= int64(maxPause)
}

func firstLabel[T string | []byte](name T) T { return name[1 : 1+name[0]] }

func (t *Table) miss(name []byte) *atomic.Bool {
	return &t.misses[maphash.Bytes(seed, firstLabel(name))%uint64(len(t.misses))]
}

// Resolved says that a client got records for a name that is no service's. The name is not stored. If it is
// nas.corp.example, then nas.short.consul just before was only a step in the client's search list.
func (t *Table) Resolved(client netip.Addr, name []byte, now time.Time) {
	miss := t.miss(name)
	if !miss.Load() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	waiting := false
	for _, p := range t.pools[poolLocalUnknown:] {
		for _, r := range p.rows {
			if r.elsewhere || r.closed || hostclock.Steady(now)-r.last.Load() > int64(attemptLength) {
				continue
			}
			r.elsewhere = r.addr == client && firstLabel(r.name) == string(firstLabel(name))
			waiting = waiting || !r.elsewhere
		}
	}
	miss.Store(waiting)
}

// CatalogChanged remembers the names of services, so that one that was just removed is not taken for a misspelling.
func (t *Table) CatalogChanged(changes []berth.Change) {
	if !t.On() {
		return
	}
	now := hostclock.Steady(time.Now())
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.changed == nil {
		t.changed = map[uint64]int64{}
	}
	for _, c := range changes {
		if c.Service != "" {
			t.changed[hashService(c.Service)] = now
		}
		if len(t.changed) > maxRemembered {
			median := slices.Sorted(maps.Values(t.changed))[maxRemembered/2]
			maps.DeleteFunc(t.changed, func(_ uint64, at int64) bool { return at <= median })
		}
	}
}

func canonical(name string) string { return strings.ReplaceAll(strings.ToLower(name), "_", "-") }

func hashService(name string) uint64 { return maphash.String(seed, canonical(name)) }

// isDockers reports whether Docker's resolver has a name. berth sees the search list's attempts, but not that answer.
func (t *Table) isDockers(name string) bool {
	same := func(other string) bool { return strings.EqualFold(name, other) }
	for _, c := range t.owners {
		if same(c.Name) || slices.ContainsFunc(c.Aliases, same) {
			return true
		}
	}
	return false
}

// closest returns the first of the services that name is most likely a misspelling of, or "".
func closest(name string, services []string) (best string) {
	name = canonical(name)
	limit := 1
	if len(name) >= 9 {
		limit = 2
	}
	for _, service := range services {
		// Nearly all words of three letters are close to another one: app and api, db and lb.
		if max(len(name), len(service)) < 4 || max(len(name)-len(service), len(service)-len(name)) > limit {
			continue
		}
		if d := spelling.Distance(name, canonical(service)); d <= limit && !siblings(name, canonical(service)) {
			best, limit = service, d-1
		}
	}
	return best
}

// siblings reports whether two names differ only in a number or a short suffix: web1 and web2, shop-eu and shop-us.
func siblings(a, b string) bool {
	stem := func(name string) string {
		if i := strings.LastIndexByte(name, '-'); i > 0 && len(name)-i <= 3 {
			name = name[:i]
		}
		return strings.Join(strings.FieldsFunc(name, unicode.IsDigit), "")
	}
	return stem(a) == stem(b)
}
