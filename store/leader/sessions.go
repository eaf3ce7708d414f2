package leader

import (
	"container/heap"
	"context"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/apitypes"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/command"
	"berth/store/state"
)

// ttlGrace is how many TTLs a session lives after its last renewal, unless it has leases.
const ttlGrace = 2

// minSweep is how many ended sessions are not worth a sweep.
const minSweep = 1024

// sessions destroys sessions that were not renewed in time. After an election every session starts its TTL again.
type sessions struct {
	*Config
	renewals *signal.Queue[deadline]
	ending   atomic.Pointer[string] // the session for which a renewal may come too late

	// Only expire uses the fields below.
	cursor  state.SessionCursor
	ends    map[string]time.Time // when each session's TTL is over; those that have ended otherwise stay until sweep
	queue   deadlines            // has each session of ends once; a renewal moves its end only in ends
	sweepAt int                  // size of ends
}

func newSessions(c *Config) sessions {
	return sessions{Config: c, renewals: signal.NewQueue[deadline](65536)}
}

// Renew starts a session's TTL again.
func (l *Leader) Renew(x *berth.Session) {
	if ttl, ok := sessionTTL(x); ok {
		l.sessions.renewals.Put(deadline{x.ID, time.Now().Add(ttl)})
	}
}

// MayConfirm reports whether a renewal that Renew has just got may be confirmed. No lock delay follows a lease, so its
// renewal counts only if this server still leads, and is not ending the session at this moment.
func (l *Leader) MayConfirm(x *berth.Session, verifyLeadership func() error) bool {
	if ending := l.sessions.ending.Load(); ending != nil && *ending == x.ID {
		return false
	}
	return len(l.sessions.leases(x)) == 0 || verifyLeadership() == nil
}

func sessionTTL(x *berth.Session) (time.Duration, bool) {
	ttl, err := time.ParseDuration(x.TTL)
	return ttl, err == nil && ttl > 0
}

// expire does the duty until ctx ends. It reads the sessions from the state, so it does not matter which server created a
// session.
func (d *sessions) expire(ctx context.Context) {
	d.cursor = state.SessionCursor{}
	d.renewals.Drain() // those before this leadership
	timer := time.NewTimer(0)
	defer timer.Stop()
	for ctx.Err() == nil {
		st := d.State()
		changed := d.track(st)
		d.destroyOverdue(ctx, d.destroy)
		if timer.Stop(); len(d.queue) > 0 {
			timer.Reset(time.Until(d.queue[0].end))
		}
		select {
		case <-ctx.Done():
		case <-timer.C:
		case <-d.renewals.Wake():
		case <-st.AbandonCh():
		case <-changed:
		}
	}
}

// track starts the TTL of each new session; after a restore that of all. It returns a channel that is closed when the sessions
// change.
func (d *sessions) track(st *state.Store) <-chan struct{} {
	added, restarted, changed := d.cursor.Next(st)
	if restarted {
		d.ends, d.queue, d.sweepAt = map[string]time.Time{}, nil, minSweep
	}
	now := time.Now()
	for _, x := range added {
		_, known := d.ends[x.ID]
		if ttl, ok := sessionTTL(x); ok && !known {
			d.schedule(x.ID, now.Add(ttl))
		}
	}
	if len(d.ends) >= d.sweepAt {
		d.sweep()
	}
	return changed
}

// schedule adds a session that is not in the queue.
func (d *sessions) schedule(id string, end time.Time) {
	d.ends[id] = end
	heap.Push(&d.queue, deadline{id, end})
}

// sweep drops the sessions that have ended before their time. It runs when the number of sessions has doubled, so its cost for
// each session is constant.
func (d *sessions) sweep() {
	all := d.ends
	d.ends, d.queue = map[string]time.Time{}, nil
	for id, end := range all {
		if d.exists(id) {
			d.schedule(id, end)
		}
	}
	d.sweepAt = 2*len(d.ends) + minSweep
}

func (d *sessions) exists(id string) bool {
	_, x := d.State().Read().Session(nil, id)
	return x != nil
}

// renew applies the renewals that have arrived.
func (d *sessions) renew() {
	for _, r := range d.renewals.Drain() {
		if _, ok := d.ends[r.id]; ok {
			d.ends[r.id] = r.end
		}
	}
}

// destroyOverdue ends overdue sessions. Each one takes a write, so renewals that arrive in the meantime are applied before the
// next one.
func (d *sessions) destroyOverdue(ctx context.Context, destroy func(ctx context.Context, id string) error) {
	pause := backoff.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}
	due := time.Now()
	defer d.ending.Store(nil)
	for d.renew(); len(d.queue) > 0 && !d.queue[0].end.After(due); {
		id := heap.Pop(&d.queue).(deadline).id
		d.ending.Store(&id)
		d.renew()
		if next := d.nextLook(id, due); next.After(due) {
			heap.Push(&d.queue, deadline{id, next})
			continue
		}
		if err := destroy(ctx, id); err != nil {
			if ctx.Err() != nil {
				return
			}
			d.Log.Warn("destroy expired session, will try again", "session", id, "err", err)
			heap.Push(&d.queue, deadline{id, time.Now().Add(pause.Next())})
			continue
		}
		delete(d.ends, id)
	}
}

// leases returns the keys in which a session has its apitypes.LeaseNote. Their holder has stopped one TTL after the last
// renewal, so they need neither ttlGrace nor a lock delay.
func (d *sessions) leases(x *berth.Session) (keys []*berth.KVEntry) {
	ttl, _ := sessionTTL(x)
	for key := range d.State().Read().KVHeldBy(x.ID) {
		if noted, lease := apitypes.ReadLeaseNote(key.Value); noted == key.Session && lease <= ttl {
			keys = append(keys, key)
		}
	}
	return keys
}

// nextLook returns the end of a session's TTL, and from then on the end of the session.
func (d *sessions) nextLook(id string, now time.Time) time.Time {
	_, x := d.State().Read().Session(nil, id)
	if x == nil || d.ends[id].After(now) || len(d.leases(x)) > 0 {
		return d.ends[id]
	}
	ttl, _ := sessionTTL(x)
	return d.ends[id].Add((ttlGrace - 1) * ttl)
}

func (d *sessions) destroy(ctx context.Context, id string) error {
	remove := func(key *berth.KVEntry) error { // A deletion starts no lock delay, and wakes the contenders.
		op := berth.KVOp{Verb: berth.KVDeleteCAS, Entry: berth.KVEntry{Key: key.Key, ModifyIndex: key.ModifyIndex}}
		_, err := d.Propose(ctx, &command.KV{Op: op})
		return err
	}
	_, x := d.State().Read().Session(nil, id)
	switch {
	case x == nil && d.EndLease == nil:
		return nil
	case x == nil:
		return d.EndLease(id, remove)
	}
	for _, key := range d.leases(x) {
		if err := remove(key); err != nil {
			return err
		}
	}
	_, err := d.Propose(ctx, &command.Session{Verb: command.VerbDestroy, Session: berth.Session{ID: id}})
	if err == nil {
		d.Log.Debug("session expired", "session", id)
	}
	return err
}
