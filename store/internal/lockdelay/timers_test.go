package lockdelay

import (
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/state"
)

func TestLockDelays_DoNotDependOnTheWallClock(t *testing.T) {
	const until, day = int64(1000 * time.Hour), int64(24 * time.Hour)
	lasting, over := state.LockDelay{Key: "lasting", Until: until}, state.LockDelay{Key: "over", Until: until - 1}
	loader := state.NewLoader(nil)
	for _, row := range []state.LockDelay{lasting, over, {Key: "loaded", Until: until}} {
		testutil.NoError(t, loader.Add(state.Record{LockDelay: &row}))
	}
	r := loader.Done(1).Read()
	var d Timers
	d.Begin(r, []state.BegunDelay{{LockDelay: lasting, Length: time.Hour}, {LockDelay: over}})
	lock := func(key string) *berth.KVOp { return &berth.KVOp{Verb: berth.KVLock, Entry: berth.KVEntry{Key: key}} }
	for _, now := range []int64{until - day, until + day} {
		for _, row := range []state.LockDelay{lasting, over} {
			op := lock(row.Key)
			for _, c := range []command.Command{&command.KV{Op: *op}, &command.Txn{Ops: []berth.TxnOp{{KV: op}}}} {
				if delayed := d.TimeFor(r, c, now) < row.Until; delayed != (row == lasting) {
					t.Errorf("%T at %d: key %s is delayed: %v", c, now, row.Key, delayed)
				}
			}
		}
		if at := d.TimeFor(r, &command.Reap{}, now); at >= lasting.Until || at > now {
			t.Errorf("a reap at %d has the time %d, which removes a lock delay that lasts", now, at)
		}
		testutil.Equal(t, d.TimeFor(r, &command.KV{Op: *lock("other")}, now), now)
		// The time of this transaction would also date the check.
		withCheck := &command.Txn{Ops: []berth.TxnOp{{KV: lock("over")}, {Check: &berth.TxnCheckOp{}}}}
		testutil.Equal(t, d.TimeFor(r, withCheck, now), now)
	}
	if left := time.Until(d.ends[state.LockDelay{Key: "loaded", Until: until}]); left <= 0 || left > time.Minute {
		t.Errorf("a lock delay from a snapshot, with an end that is a day away, lasts %v", left)
	}
}
