package leader

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/state"
)

// sessionLog stands in for raft: it applies the commands about sessions to a state.
type sessionLog struct {
	t         *testing.T
	state     atomic.Pointer[state.Store]
	index     atomic.Uint64
	proposals atomic.Int32
	leader    *Leader
}

func newSessionLog(t *testing.T, writeTakes time.Duration) *sessionLog {
	l := &sessionLog{t: t}
	l.state.Store(l.newState())
	l.leader = New(Config{
		Log: slog.New(slog.DiscardHandler), State: l.state.Load,
		Propose: func(_ context.Context, c command.Command) (command.Result, error) {
			l.proposals.Add(1)
			time.Sleep(writeTakes)
			if kv, ok := c.(*command.KV); ok {
				l.change(kv.Op)
			} else {
				l.destroy(c.(*command.Session).Session.ID)
			}
			return command.Result{}, nil
		},
	})
	return l
}

func (l *sessionLog) write(st *state.Store, f func(tx *state.Tx, idx uint64)) {
	tx := st.Begin()
	idx := l.index.Add(1)
	f(tx, idx)
	tx.Commit(idx)
}

func (l *sessionLog) newState() *state.Store {
	st := state.New(nil)
	l.write(st, func(tx *state.Tx, idx uint64) {
		tx.Catalog(idx, 0, []berth.CatalogOp{{Register: &berth.Registration{Node: "n", Address: "10.0.0.1"}}})
	})
	return st
}

func (l *sessionLog) createIn(st *state.Store, id, ttl string) *berth.Session {
	x := &berth.Session{ID: id, Node: "n", TTL: ttl}
	l.write(st, func(tx *state.Tx, idx uint64) { testutil.NoError(l.t, tx.SessionCreate(idx, 0, x)) })
	return x
}

func (l *sessionLog) create(id, ttl string) *berth.Session {
	return l.createIn(l.state.Load(), id, ttl)
}

func (l *sessionLog) destroy(id string) {
	l.write(l.state.Load(), func(tx *state.Tx, idx uint64) { tx.SessionDestroy(idx, 0, id) })
}

func (l *sessionLog) change(op berth.KVOp) {
	l.write(l.state.Load(), func(tx *state.Tx, idx uint64) {
		_, err := tx.KV(idx, 0, op)
		testutil.NoError(l.t, err)
	})
}

// lead runs the leader loop until the test ends.
func (l *sessionLog) lead() {
	var loop sync.WaitGroup
	loop.Go(func() { l.leader.sessions.expire(l.t.Context()) })
	l.t.Cleanup(loop.Wait)
	synctest.Wait()
}

// wantAfter waits, and compares the IDs of the sessions that are left.
func (l *sessionLog) wantAfter(d time.Duration, want ...string) {
	l.t.Helper()
	time.Sleep(d)
	synctest.Wait()
	var ids []string
	_, all := l.state.Load().Read().Sessions(nil, "")
	for _, x := range all {
		ids = append(ids, x.ID)
	}
	testutil.Equal(l.t, ids, want)
}

func TestSessions_EachEndsAtItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSessionLog(t, 0)
		l.create("endless", "")
		l.create("long", "30s")
		l.lead()
		l.create("short", "10s")
		renewed := l.create("renewed", "10s")
		l.create("destroyed", "10s")
		l.wantAfter(19*time.Second, "destroyed", "endless", "long", "renewed", "short")
		l.leader.Renew(renewed)
		l.destroy("destroyed")
		l.wantAfter(time.Second, "endless", "long", "renewed")
		l.wantAfter(18*time.Second, "endless", "long", "renewed")
		l.wantAfter(time.Second, "endless", "long")
		l.wantAfter(21*time.Second, "endless")
		testutil.Equal(t, l.proposals.Load(), int32(3))
	})
}

// To end the sessions of a dead host takes its time: a session that is renewed in the meantime stays.
func TestSessions_RenewedWhileOthersEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSessionLog(t, time.Second)
		for i := range 300 {
			l.create(fmt.Sprint("dead-", i), "10s")
		}
		kept := l.create("kept", "10s")
		l.lead()
		for range 330 {
			time.Sleep(time.Second)
			l.leader.Renew(kept)
		}
		l.wantAfter(0, "kept")
	})
}

func TestSessions_RestoreStartsEachTTLAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newSessionLog(t, 0)
		l.create("both", "10s")
		l.lead()
		l.wantAfter(15*time.Second, "both")
		restored := l.newState()
		l.createIn(restored, "both", "10s")
		l.state.Swap(restored).Abandon()
		l.wantAfter(19*time.Second, "both")
		l.wantAfter(time.Second)
	})
}

// Short-lived sessions with a long TTL must not pile up in the leader's memory.
func TestSessions_DestroyedOnesAreDropped(t *testing.T) {
	l := newSessionLog(t, 0)
	d := &l.leader.sessions
	l.create("kept", "24h")
	for i := range 2 * minSweep {
		id := fmt.Sprint("brief-", i)
		l.create(id, "24h")
		d.track(l.state.Load())
		l.destroy(id)
	}
	if _, kept := d.ends["kept"]; !kept || len(d.queue) != len(d.ends) || len(d.ends) > minSweep+10 {
		t.Errorf("%d ends and %d deadlines; the living session is among them: %v", len(d.ends), len(d.queue), kept)
	}
}

// The leader's work for one new session is the same among few and among many.
func TestSessions_NewOneCostsTheSameAmongMany(t *testing.T) {
	l := newSessionLog(t, 0)
	for i := range 1000 {
		l.create(fmt.Sprint("old-", i), "1h")
	}
	var cursor state.SessionCursor
	added, _, changed := cursor.Next(l.state.Load())
	testutil.Equal(t, len(added), 1000)
	l.create("old-500-new", "1h")
	select {
	case <-changed:
	default:
		t.Error("the new session was not announced")
	}
	if added, _, _ = cursor.Next(l.state.Load()); len(added) == 0 || len(added) > 3 {
		t.Errorf("%d sessions are read for one new one", len(added))
	}
}
