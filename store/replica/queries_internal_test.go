package replica

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"berth"
	"berth/internal/acl"
	"berth/internal/failover"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

// queryPair is a server's state and a replica, between which the test carries the frames.
type queryPair struct {
	*follower
	t       *testing.T
	server  *state.Store
	pending []state.QueryDelta
	changes []berth.Change
}

func newQueryPair(t *testing.T) *queryPair {
	p := &queryPair{t: t}
	p.server = state.New(func(c state.Commit) { p.pending = append(p.pending, c.Queries...) })
	file := filepath.Join(t.TempDir(), "replica.snapshot")
	r := Open(file, func(c []berth.Change) { p.changes = c }, testutil.Logger(t))
	p.follower = &follower{r: r, source: &source{}}
	return p
}

func (p *queryPair) set(q *berth.PreparedQuery) {
	tx, index := p.server.Begin(), p.server.Index()+1
	testutil.NoError(p.t, tx.QuerySet(index, q))
	tx.Commit(index)
}

// Write takes one frame, and saves the replica.
func (p *queryPair) Write(frame []byte) (int, error) {
	if bytes.Contains(frame, []byte("secret")) {
		p.t.Error("the stream has a query's token")
	}
	testutil.NoError(p.t, p.take(frame[4], frame[5:]))
	p.r.saver.save()
	return len(frame), nil
}

func (p *queryPair) sendSnapshot() {
	w := frameWriter{w: p}
	w.send(frameHello, &hello{Version: streamVersion, HasQueries: true})
	w.snapshot(p.server.Read(), endRecords{})
}

func (p *queryPair) sendDeltas() {
	w := frameWriter{w: p}
	w.send(frameDeltas, &deltas{Index: p.server.Index(), Seq: p.r.seq + 1, Queries: p.pending})
	p.pending = nil
}

func namedQuery(id, name string) *berth.PreparedQuery {
	return &berth.PreparedQuery{ID: id, Name: name, Token: "secret", Service: berth.ServiceQuery{Service: "web"}}
}

func TestQueries_InFileAndJournal(t *testing.T) {
	p := newQueryPair(t)
	p.set(namedQuery("1", "a"))
	p.pending = nil
	p.sendSnapshot()
	stored := failover.Query("web", []string{"dc2", "dc3"})
	stored.Name = failover.Prefix + "web:5d0c7a1e-93b4-4f62-8a17-c2e6b0d94f38" // as in the fixture
	p.set(stored)
	p.sendDeltas()
	testutil.Equal(t, p.changes, []berth.Change{{Service: "web"}})

	fixture := t.TempDir()
	testutil.NoError(t, os.CopyFS(fixture, os.DirFS("testdata/queries-1")))
	for _, r := range []*Replica{p.r, reopen(p.r.file), reopen(filepath.Join(fixture, "replica.snapshot"))} {
		got := r.State().Read()
		testutil.Equal(t, slices.Collect(got.ReplicaQueries()), slices.Collect(p.server.Read().ReplicaQueries()))
		testutil.Equal(t, got.QueryTokenHash("1"), acl.Hash("secret"))
		testutil.Equal(t, r.State().View().Failovers(), map[string][]string{"web": {"dc2", "dc3"}})
	}
}

func TestQueries_DeltasFromBeforeTheSnapshot(t *testing.T) {
	p := newQueryPair(t)
	p.set(namedQuery("2", "a"))
	p.sendSnapshot()
	p.set(namedQuery("2", "b"))
	p.set(namedQuery("1", "a"))
	p.sendDeltas()
	for name, id := range map[string]string{"a": "1", "b": "2"} {
		if q, _ := p.r.State().Read().QueryLookup(name); q == nil || q.ID != id {
			t.Errorf("%s is %+v, want query %s", name, q, id)
		}
	}
}

func TestQueries_DroppedAtAnOlderServer(t *testing.T) {
	p := newQueryPair(t)
	p.set(failover.Query("web", []string{"dc2"}))
	p.sendSnapshot()
	w := frameWriter{w: p}
	w.send(frameHello, &hello{Version: streamVersion, Resumed: true})
	testutil.Equal(t, p.changes, []berth.Change{{Service: "web"}})
	for _, r := range []*Replica{p.r, reopen(p.r.file), reopen(copyFixture(t))} {
		if r.State().Read().HasQueries() || r.State().View().Failovers() != nil {
			t.Error("the replica claims to have the queries")
		}
	}
}

func TestQueries_OfUsersAreNoFailovers(t *testing.T) {
	p := newQueryPair(t)
	sameName := failover.Query("web", []string{"dc2"})
	sameName.ID = berth.NewUUID()
	p.set(sameName)
	catchAll := namedQuery("1", "")
	catchAll.Template.Type, catchAll.Service = "name_prefix_match", sameName.Service
	p.set(catchAll)
	overwritten := failover.Query("web", []string{"dc2"}) // through the API of an older leader
	overwritten.DNS.TTL = ""
	p.set(overwritten)
	p.set(namedQuery("2", failover.Prefix+"db"))
	p.set(failover.Query("db", []string{"dc3"}))
	testutil.Equal(t, p.server.View().Failovers(), map[string][]string{"db": {"dc3"}})
}
