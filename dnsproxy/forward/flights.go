package forward

import (
	"net/netip"
	"sync"
	"time"

	"berth/dnsproxy/wire"
	"berth/internal/signal"
)

// atOnce is the time in which a repeated question is no sign of a slow upstream: musl asks all name servers at once.
const atOnce = 20 * time.Millisecond

// lateStep is the shortest pause between two searches for late openings.
const lateStep = 2 * time.Millisecond

// flights merge identical questions: many clients wait for one exchange with the upstreams. Otherwise an attacker
// could guess IDs more easily by asking more often.
type flights struct {
	maxWaiters int
	// limit bounds the flights, and so the sockets. Slots do not: a flight goes on after its client
	// has got an expired answer, and a refresh has no client. Among several groups, none gets more than
	// are still free. 0 is no limit.
	limit int

	mu      sync.Mutex // guards what follows, and the last fields of each flight
	m       map[flightKey]*flight
	byGroup map[int]int // how many of m each group has

	// One timer ends the waits of all openings. A timer for each would wake another thread for each question.
	timer *time.Timer
	next  time.Time // when the timer fires; zero: it does not run
}

type flightKey struct {
	name   string
	do, cd bool
	group  int
}

type flight struct {
	first netip.AddrPort
	entry *entry
	err   error

	waiters int
	opening *opening // waits for the first upstream alone, until due; or nil
	due     time.Time

	// These are nil until a goroutine waits, see prepare.
	done      chan struct{} // closed when entry and err are set
	repeated  chan struct{} // the first client has asked again
	resume    chan struct{} // upstreams that were silent answer again
	abandoned chan struct{} // see Forwarder.Abandon
}

// prepare makes the channels. The caller holds the mutex of the flights.
func (fl *flight) prepare() {
	if fl.done == nil {
		fl.done, fl.repeated, fl.resume = make(chan struct{}), make(chan struct{}, 1), make(chan struct{}, 1)
		fl.abandoned = make(chan struct{}, 1)
	}
}

func keyOf(q *wire.Query, g *group) flightKey { return flightKey{string(q.Key()), q.DO, q.CD(), g.id} }

// begin makes the flight for q, or returns nil as add does. The caller does the work and calls land.
func (f *flights) begin(q *wire.Query, g *group) *flight {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.add(keyOf(q, g), q, g)
}

// add makes the flight for k, or returns nil if there is one, or no room. The caller holds mu.
func (f *flights) add(k flightKey, q *wire.Query, g *group) *flight {
	free := f.limit - len(f.m)
	if f.m[k] != nil || f.limit > 0 && (free <= 0 || g.shared && f.byGroup[g.id] >= free) {
		return nil
	}
	fl := &flight{first: q.Src}
	f.m[k] = fl
	f.byGroup[g.id]++
	return fl
}

// join finds or makes the flight for q. The caller that is first does the work and calls land. ok is false when too
// many clients or flights wait already.
func (f *flights) join(q *wire.Query, g *group) (fl *flight, first, ok bool) {
	k := keyOf(q, g)
	f.mu.Lock()
	defer f.mu.Unlock()
	if fl = f.add(k, q, g); fl != nil {
		fl.prepare()
		return fl, true, true
	}
	fl = f.m[k]
	if fl == nil || fl.waiters >= f.maxWaiters {
		return nil, false, false
	}
	fl.prepare()
	fl.waiters++
	if fl.first == q.Src {
		signal.Wake(fl.repeated)
		if soon := time.Now().Add(atOnce); fl.opening != nil && soon.Before(fl.due) {
			fl.due = soon
			f.wakeAt(soon)
		}
	}
	return fl, false, true
}

// abandon ends the flight for q, if there is one.
func (f *flights) abandon(q *wire.Query, g *group) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fl := f.m[keyOf(q, g)]; fl != nil {
		fl.prepare()
		signal.Wake(fl.abandoned)
		if fl.opening != nil {
			fl.due = time.Now()
			f.wakeAt(fl.due)
		}
	}
}

// prepare lets a goroutine go on with the flight of an opening.
func (f *flights) prepare(fl *flight) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fl.prepare()
}

// await has o.late called at due, unless its flight has landed by then.
func (f *flights) await(o *opening, due time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	o.fl.opening, o.fl.due = o, due
	f.wakeAt(due)
}

// wakeAt makes the timer fire no later than at t. The caller holds mu.
func (f *flights) wakeAt(t time.Time) {
	if !f.next.IsZero() && !t.Before(f.next) {
		return
	}
	f.next = t
	if wait := max(time.Until(t), lateStep); f.timer == nil {
		f.timer = time.AfterFunc(wait, f.findLate)
	} else {
		f.timer.Reset(wait)
	}
}

func (f *flights) findLate() {
	var late []*opening
	f.mu.Lock()
	now := time.Now()
	f.next = time.Time{}
	for _, fl := range f.m {
		switch {
		case fl.opening == nil:
		case fl.due.After(now):
			f.wakeAt(fl.due)
		default:
			late, fl.opening = append(late, fl.opening), nil
		}
	}
	f.mu.Unlock()
	for _, o := range late {
		o.late()
	}
}

// resume sends every question under way once more.
func (f *flights) resume() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, fl := range f.m {
		fl.prepare()
		signal.Wake(fl.resume)
	}
}

// land hands the result to all clients that wait.
func (f *flights) land(q *wire.Query, g *group, fl *flight, e *entry, err error) {
	fl.entry, fl.err = e, err
	f.mu.Lock()
	delete(f.m, keyOf(q, g))
	f.byGroup[g.id]--
	f.mu.Unlock()
	if fl.done != nil {
		close(fl.done)
	}
}
