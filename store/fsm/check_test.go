package fsm_test

import (
	"bytes"
	"errors"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/fsm"
	"berth/store/state"
)

// checkAndVerify returns the result of Check, and fails if Verify has another one.
func checkAndVerify(t *testing.T, snapshot []byte, now time.Time) (index, newest uint64, err error) {
	t.Helper()
	index, newest, err = fsm.Check(bytes.NewReader(snapshot), now)
	if streamed := fsm.Verify(bytes.NewReader(snapshot), now); (streamed == nil) != (err == nil) {
		t.Fatalf("Check: %v\nVerify: %v", err, streamed)
	}
	return index, newest, err
}

func TestVerify_RefusesWhatCheckRefuses(t *testing.T) {
	testutil.Long(t)
	g, busy := newGen(7), newFeeder(t)
	for range randomSteps {
		busy.apply(busy.encode(g.next()))
	}
	for _, f := range []*fsm.FSM{populated(t).f, busy.f} {
		index, rows := f.State().Index(), slices.Collect(f.State().Read().Records())
		for i, row := range rows {
			_, _, _ = checkAndVerify(t, fsm.Forge(index, slices.Concat(rows[:i], rows[i+1:])...), time.Now())
			_, _, err := checkAndVerify(t, fsm.Forge(index, slices.Concat(rows, rows[i:i+1])...), time.Now())
			if err == nil && row.Index == nil {
				t.Errorf("row %d may be there twice", i)
			}
		}
	}
}

func TestWriteAndVerify_CopyNoValues(t *testing.T) {
	const total = 16 << 20
	for _, size := range []int{4 << 10, 128 << 10} {
		l, value := state.NewLoader(nil), make([]byte, size)
		for i := range total / size {
			e := &berth.KVEntry{Key: strconv.Itoa(i), Value: value, CreateIndex: 1, ModifyIndex: 1}
			testutil.NoError(t, l.Add(state.Record{KV: e}))
		}
		file := bytes.NewBuffer(make([]byte, 0, 2*total))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		testutil.NoError(t, fsm.Write(file, l.Done(1).Read()))
		testutil.NoError(t, fsm.Verify(file, time.Now()))
		runtime.ReadMemStats(&after)
		if n := after.TotalAlloc - before.TotalAlloc; n > total/2 {
			t.Errorf("values of %d bytes: %d bytes were allocated for %d", size, n, total)
		}
	}
}

// An operator can restore the snapshot of any busy cluster.
func TestCheck_TakesWhatCommandsLeave(t *testing.T) {
	testutil.Long(t)
	for seed := range uint64(40) {
		g, f := newGen(seed), newFeeder(t)
		for i := range randomSteps {
			f.apply(f.encode(g.next()))
			if i%10 != 0 {
				continue
			}
			index, newest, err := checkAndVerify(t, snapshotOf(t, f.f), time.Unix(0, g.now))
			if err != nil || index != f.f.State().Index() || newest != index {
				t.Fatalf("seed %d, entry %d: index %d, %v", seed, f.index, index, err)
			}
		}
	}
	_, _, err := checkAndVerify(t, snapshotOf(t, populated(t).f), time.Unix(6, 0))
	testutil.NoError(t, err)
}

// A cluster that takes a state goes on after its newest row.
func TestCheck_GoesOnAfterTheNewestRow(t *testing.T) {
	ahead := func(by uint64) []byte {
		return fsm.Forge(100, state.Record{KV: &berth.KVEntry{Key: "k", CreateIndex: 1, ModifyIndex: 100 + by}})
	}
	index, newest, err := checkAndVerify(t, ahead(3), time.Now()) // as older versions saved it while they wrote
	if err != nil || index != 100 || newest != 103 {
		t.Errorf("index %d, %d, %v", index, newest, err)
	}
	if _, _, err := checkAndVerify(t, ahead(1000), time.Now()); !errors.Is(err, fsm.ErrBadSnapshot) {
		t.Errorf("a row of the far future: %v", err)
	}
}

func TestCheck_RefusesRowsThatNoWriteLeaves(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	node := func(f func(*berth.Node)) state.Record {
		n := &berth.Node{Name: "n", Address: "10.0.0.1", CreateIndex: 1, ModifyIndex: 2}
		f(n)
		return state.Record{Node: n}
	}
	service := func(f func(*berth.ServiceInstance)) state.Record {
		s := &berth.ServiceInstance{Node: "n", ID: "s", Name: "web", CreateIndex: 1, ModifyIndex: 2}
		f(s)
		return state.Record{Service: s}
	}
	check := func(f func(*berth.Check)) state.Record {
		c := &berth.Check{Node: "n", CheckID: "c", Status: berth.StatusPassing, CreateIndex: 1, ModifyIndex: 2}
		f(c)
		return state.Record{Check: c}
	}
	session := func(f func(*berth.Session)) state.Record {
		s := &berth.Session{ID: "x", Node: "n", Behavior: berth.SessionRelease, CreateIndex: 1, ModifyIndex: 2}
		f(s)
		return state.Record{Session: s}
	}
	kv := func(f func(*berth.KVEntry)) state.Record {
		e := &berth.KVEntry{Key: "k", CreateIndex: 1, ModifyIndex: 2}
		f(e)
		return state.Record{KV: e}
	}
	query := func(f func(*berth.PreparedQuery)) state.Record {
		q := &berth.PreparedQuery{ID: "q", Name: "find", Service: berth.ServiceQuery{Service: "web"}, CreateIndex: 1, ModifyIndex: 2}
		f(q)
		return state.Record{Query: q}
	}
	coord := func(v float64) state.Record {
		return state.Record{Coordinate: &berth.NodeCoordinate{Node: "n", Coord: &berth.Coordinate{Vec: []float64{v}}}}
	}
	token := func(accessor, secret int) state.Record {
		return state.Record{Token: &berth.ACLToken{AccessorID: uuid(1, accessor), SecretID: uuid(2, secret), CreateIndex: 1, ModifyIndex: 1}}
	}
	good := []state.Record{
		node(func(*berth.Node) {}), service(func(*berth.ServiceInstance) {}), check(func(*berth.Check) {}), session(func(*berth.Session) {}),
		kv(func(*berth.KVEntry) {}), {Tombstone: &state.Tombstone{Key: "k", Index: 1}}, {LockDelay: &state.LockDelay{Key: "k"}}, coord(1),
		query(func(*berth.PreparedQuery) {}), {Autopilot: &berth.AutopilotConfig{CreateIndex: 1, ModifyIndex: 1}},
		token(1, 1), check(func(c *berth.Check) { c.CheckID, c.Status = "down", berth.StatusCritical }),
	}
	if _, _, err := checkAndVerify(t, fsm.Forge(9, good...), now); err != nil {
		t.Fatal(err)
	}
	for name, bad := range map[string]state.Record{
		`node "" on node ""`: node(func(n *berth.Node) { n.Name = "" }),
		`node "m"`:           node(func(n *berth.Node) { n.Name, n.ID = "m", "no UUID" }),
		`node "N"`:           node(func(n *berth.Node) { n.Name = "N" }),
		`node "late"`:        node(func(n *berth.Node) { n.Name, n.ModifyIndex = "late", 1<<60 }),
		`service "w" on`:     service(func(s *berth.ServiceInstance) { s.ID, s.Weights = "w", &berth.Weights{Passing: -1} }),
		`service "e" on`:     service(func(s *berth.ServiceInstance) { s.ID, s.Name = "e", "" }),
		`service "gone"`:     service(func(s *berth.ServiceInstance) { s.ID, s.Node = "gone", "other" }),
		`check "s" on`:       check(func(c *berth.Check) { c.CheckID, c.Status = "s", "fine" }),
		`check "a" on`:       check(func(c *berth.Check) { c.CheckID, c.ServiceID, c.ServiceName = "a", "s", "other" }),
		`check "o" is for`:   check(func(c *berth.Check) { c.CheckID, c.ServiceID = "o", "none" }),
		`token "00000001-0000-4000-8000-000000000002": another`: token(2, 1),
		`the ID "x" of a role`: {Role: &berth.ACLRole{ID: "x", Name: "r", CreateIndex: 1, ModifyIndex: 1}},
		`session "c"`:          session(func(s *berth.Session) { s.ID, s.NodeChecks = "c", []string{"none"} }),
		`key "i"`:              kv(func(e *berth.KVEntry) { e.Key, e.ModifyIndex = "i", math.MaxUint64 }),
		`key "z"`:              kv(func(e *berth.KVEntry) { e.Key, e.CreateIndex = "z", 0 }),
		`key "x" is locked`:    kv(func(e *berth.KVEntry) { e.Key, e.Session = "x", "none" }),
		`key "n"`:              kv(func(e *berth.KVEntry) { e.Key, e.LockIndex = "n", math.MaxUint64 }),
		`tombstone of "t"`:     {Tombstone: &state.Tombstone{Key: "t", Index: math.MaxUint64}},
		`tombstone of "k"`:     {Tombstone: &state.Tombstone{Key: "k", Index: 1}},
		`lock-delay of ""`:     {LockDelay: &state.LockDelay{}},
		`of node "n"`:          coord(2),
		`check "t" on`: check(func(c *berth.Check) {
			c.CheckID, c.ServiceID, c.ServiceName, c.ServiceTags = "t", "s", "web", []string{""}
		}),
		`in critical state`:  session(func(s *berth.Session) { s.ID, s.NodeChecks = "d", []string{"DOWN"} }),
		`node is called "n"`: service(func(s *berth.ServiceInstance) { s.ID, s.Node = "u", "N" }),
		`'FIND' aliases`:     query(func(q *berth.PreparedQuery) { q.ID, q.Name = "f", "FIND" }),
		`invalid session`:    query(func(q *berth.PreparedQuery) { q.ID, q.Name, q.Session = "s", "s", "none" }),
		`query "q" is there`: query(func(q *berth.PreparedQuery) { q.Name = "again" }),
		`"autopilot" is`:     {Autopilot: &berth.AutopilotConfig{CreateIndex: 1, ModifyIndex: 1}},
		`index "kv"`:         {Index: &state.IndexRow{Kind: "kv", Index: math.MaxUint64}},
	} {
		_, _, err := checkAndVerify(t, fsm.Forge(9, append(good[:len(good):len(good)], bad)...), now)
		if !errors.Is(err, fsm.ErrBadSnapshot) || !strings.Contains(err.Error(), name) {
			t.Errorf("want %s to be refused, got %v", name, err)
		}
	}
	if _, _, err := checkAndVerify(t, fsm.Forge(math.MaxUint64-1), now); !errors.Is(err, fsm.ErrBadSnapshot) {
		t.Errorf("an index that leaves no room for writes: %v", err)
	}
}
