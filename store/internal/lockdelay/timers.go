// Package lockdelay times lock delays independently of the wall clock.
package lockdelay

import (
	"maps"
	"math"
	"sync"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/store/command"
	"berth/store/state"
)

// Timers times the state's lock delays on this server's monotonic clock. A row has its end on the wall clock of
// the leader that began it, which means nothing after that clock was set, or to a leader with another one. Every
// server keeps these times, because any may lead next. The zero value is ready.
type Timers struct {
	mu      sync.Mutex // guards the rest
	ends    map[state.LockDelay]time.Time
	leases  map[string]lease // by their session, which was ended early
	pruneAt int              // size of ends at which those without a row are dropped
}

// lease is a key that has kept an apitypes.LeaseNote, and its lock delay.
type lease struct {
	key   *berth.KVEntry
	delay state.LockDelay
}

// Begin starts the lock delays of a commit. r is the state after it.
func (d *Timers) Begin(r *state.Reader, begun []state.BegunDelay) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, b := range begun {
		d.set(b.LockDelay, b.Length)
		if _, key := r.KVGet(nil, b.Key); key != nil {
			if session, _ := apitypes.ReadLeaseNote(key.Value); session != "" {
				d.leases[session] = lease{key, b.LockDelay}
			}
		}
	}
	if len(d.ends) > d.pruneAt {
		maps.DeleteFunc(d.ends, func(row state.LockDelay, _ time.Time) bool { return r.LockDelay(row.Key) != row.Until })
		maps.DeleteFunc(d.leases, func(_ string, l lease) bool { return d.ends[l.delay].IsZero() })
		d.pruneAt = 2 * len(d.ends)
	}
}

// EndLease ends the lock delay of a session's lease, if there is one and remove has deleted its key.
func (d *Timers) EndLease(session string, remove func(*berth.KVEntry) error) error {
	d.mu.Lock()
	l, delayed := d.leases[session]
	d.mu.Unlock()
	if !delayed {
		return nil
	}
	if err := remove(l.key); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.set(l.delay, 0)
	return nil
}

func (d *Timers) set(row state.LockDelay, left time.Duration) {
	if d.ends == nil {
		d.ends, d.leases = map[state.LockDelay]time.Time{}, map[string]lease{}
	}
	d.ends[row] = time.Now().Add(left)
}

// lasts reports whether a lock delay goes on. For one that came from a snapshot or from the log of an earlier run,
// only the wall clock now is known, and that no lock delay is longer than state.MaxLockDelay.
func (d *Timers) lasts(row state.LockDelay, now int64) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.ends[row]; !known {
		d.set(row, min(time.Duration(row.Until-now), state.MaxLockDelay))
	}
	return time.Now().Before(d.ends[row])
}

// TimeFor returns the time for a command: now, unless the state machine would then misjudge a lock delay. The
// correction is in the command and not in the state machine, so that servers of all versions apply it alike. It is
// made only for commands that use their time for nothing else.
func (d *Timers) TimeFor(r *state.Reader, c command.Command, now int64) int64 {
	earliest, latest := now, int64(math.MaxInt64)
	judge := func(op *berth.KVOp) {
		if op.Verb != berth.KVLock {
			return
		}
		switch row := (state.LockDelay{Key: op.Entry.Key, Until: r.LockDelay(op.Entry.Key)}); {
		case row.Until == 0:
		case d.lasts(row, now):
			latest = min(latest, row.Until-1)
		default:
			earliest = max(earliest, row.Until)
		}
	}
	switch c := c.(type) {
	case *command.KV:
		judge(&c.Op)
	case *command.Txn:
		for _, op := range c.Ops {
			if op.KV == nil {
				return now
			}
			judge(op.KV)
		}
	case *command.Reap: // never later than now, which would end lock delays that begin meanwhile
		for row := range r.LockDelays() {
			if d.lasts(*row, now) {
				latest = min(latest, row.Until-1)
			}
		}
	}
	return min(earliest, latest)
}
