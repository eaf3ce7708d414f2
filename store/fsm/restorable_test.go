package fsm_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/fsm"
	"berth/store/state"
)

// wantRestorable passes a state to each of its readers: those of an operator's restore, a server's start and a replica.
func wantRestorable(t *testing.T, f *fsm.FSM) {
	t.Helper()
	want, saved := f.State().Read(), snapshotOf(t, f)
	index, newest, err := checkAndVerify(t, saved, time.Now())
	testutil.NoError(t, err)
	testutil.Equal(t, []uint64{index, newest}, []uint64{want.Index(), want.Index()})
	got, err := fsm.Read(bytes.NewReader(saved), nil)
	testutil.NoError(t, err)
	if got.Read().Hash() != want.Hash() {
		t.Fatalf("the restored state differs\n%s", diff(got.Read(), want))
	}
	replica := state.NewLoader(nil)
	for rec := range got.Read().CatalogRecords() {
		testutil.NoError(t, replica.Add(rec))
	}
	testutil.Equal(t, replica.Done(index).Read().CatalogHash(), want.CatalogHash())
}

func TestSnapshot_EveryReachableStateIsRestored(t *testing.T) {
	g, applied := &gen{r: testutil.Rand(t)}, map[command.Type]bool{}
	for range 10 {
		f, replica := newFeeder(t), state.New(nil)
		f.f = fsm.New(testutil.Logger(t), func(c state.Commit) {
			testutil.NoError(t, replica.ApplyChanges(c.Index, c.Deltas, c.Queries, nil))
		})
		for i := range randomSteps {
			c := g.odd()
			f.apply(f.encode(c))
			applied[c.Type()] = true
			if (i+1)%20 == 0 {
				wantRestorable(t, f.f)
			}
		}
		testutil.Equal(t, replica.Read().CatalogHash(), f.f.State().Read().CatalogHash())
	}
	for n := range 256 {
		_, err := command.Decode([]byte{byte(n)})
		if !applied[command.Type(n)] && !errors.Is(err, command.ErrUnknown) && !errors.Is(err, command.ErrIgnorable) {
			t.Errorf("no command of type %d was applied: add it to gen.odd", n)
		}
	}
}

// Random commands seldom reach these states.
func TestSnapshot_RareStatesAreRestored(t *testing.T) {
	const id = "abcdef00-0000-4000-8000-000000000000"
	query := func(id, name string) command.Command {
		return &command.Query{Verb: command.VerbCreate, Query: berth.PreparedQuery{ID: id, Name: name, Service: berth.ServiceQuery{Service: "web"}}}
	}
	copied := func(ops ...berth.ACLOp) []command.Command { return []command.Command{&command.ACL{Copied: ops}} }
	linked := &berth.ACLToken{AccessorID: id, SecretID: id, Grants: berth.ACLGrants{Policies: []berth.ACLLink{{ID: strings.ToUpper(id)}}}}
	for name, commands := range map[string][]command.Command{
		"a query's name is a later one's ID": {query("b", "a"), query("a", "other")},
		"a pin without a datacenter":         {&command.Pin{}},
		"a large row":                        {&command.Roster{JSON: make([]byte, 5<<20)}},
		"a link in upper case":               copied(berth.ACLOp{Policy: &berth.ACLPolicy{ID: id, Name: "p"}}, berth.ACLOp{Token: linked}),
	} {
		t.Run(name, func(t *testing.T) {
			f := newFeeder(t)
			for _, c := range commands {
				testutil.NoError(t, f.apply(f.encode(c)).Err)
			}
			wantRestorable(t, f.f)
			testutil.NoError(t, fsm.Inspect(bytes.NewReader(snapshotOf(t, f.f)), func(fsm.Row) {}))
		})
	}
}
