package replica

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

func reopenFixture(t *testing.T, name string) *Replica {
	dir := t.TempDir()
	testutil.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", name))))
	return reopen(filepath.Join(dir, "replica.snapshot"))
}

func TestIndexes_InFileAndJournal(t *testing.T) {
	p := newQueryPair(t)
	feed := NewFeed(Server{State: func() *state.Store { return p.server }})
	p.server = state.New(feed.Publish)
	p.sendSnapshot()
	register := func(service string) berth.CatalogOp {
		return berth.CatalogOp{Register: &berth.Registration{
			Node: "n", Address: "10.0.0.1", Service: &berth.ServiceInstance{Name: service},
		}}
	}
	remove := berth.CatalogOp{Deregister: &berth.Deregistration{Node: "n", ServiceID: "db"}}
	for i, op := range []berth.CatalogOp{register("web"), register("db"), remove, register("cache")} {
		tx := p.server.Begin()
		tx.Catalog(uint64(i+1), 0, []berth.CatalogOp{op})
		tx.Commit(uint64(i + 1))
	}
	merged, _ := feed.takePending()
	w := frameWriter{w: p}
	w.send(frameDeltas, &merged)
	for _, r := range []*Replica{p.r, reopen(p.r.file), reopenFixture(t, "indexes-1")} {
		got := r.State().Read()
		testutil.Equal(t, got.HasExactIndexes(), true)
		testutil.Equal(t, slices.Collect(got.CatalogRecords()), slices.Collect(p.server.Read().CatalogRecords()))
	}

	p.set(namedQuery("1", "a"))
	p.sendDeltas() // as an older server does
	for _, r := range []*Replica{p.r, reopen(p.r.file), reopenFixture(t, "queries-1"), reopenFixture(t, "journal-1")} {
		testutil.Equal(t, r.State().Read().HasExactIndexes(), false)
	}
}
