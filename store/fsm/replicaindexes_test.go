package fsm_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hashicorp/raft"

	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/fsm"
	"berth/store/state"
)

// A frame has only the last change of each row, and may begin before the snapshot that a replica has.
func TestReplica_HasTheServersIndexesAfterMergedCommits(t *testing.T) {
	for seed := range uint64(20) {
		g, r := newGen(seed), rand.New(rand.NewPCG(seed, 7))
		replica := state.New(nil)
		var deltas []state.Delta
		var indexes state.CatalogIndexes
		var server *fsm.FSM
		server = fsm.New(testutil.Logger(t), func(c state.Commit) {
			for _, d := range c.Deltas {
				deltas = append(slices.DeleteFunc(deltas, func(old state.Delta) bool { return old.Key() == d.Key() }), d)
			}
			if now := server.State().Read(); len(c.Deltas) > 0 {
				indexes.Add(c, now)
				testutil.Equal(t, now.CatalogIndex(), c.Index)
			}
		})
		for index := uint64(1); index <= randomSteps; index++ {
			data, err := command.Encode(g.next())
			testutil.NoError(t, err)
			server.Apply(&raft.Log{Index: index, Type: raft.LogCommand, Data: data})
			switch now := server.State().Read(); {
			case r.IntN(50) == 0:
				replica = snapshotReplica(t, now)
			case r.IntN(15) == 0 && len(deltas) > 0:
				testutil.NoError(t, replica.ApplyChanges(index, deltas, nil, &indexes))
				deltas, indexes = nil, state.CatalogIndexes{}
				if got, want := texts(replica.Read(), true), texts(now, true); !slices.Equal(got, want) {
					t.Fatalf("seed %d, index %d:\n%s", seed, index, diffTexts(got, want))
				}
				sameViews(t, replica.View(), server.State().View())
			}
		}
	}
}

func snapshotReplica(t *testing.T, from *state.Reader) *state.Store {
	l := state.NewLoader(nil)
	for rec := range from.CatalogRecords() {
		testutil.NoError(t, l.Add(rec))
	}
	return l.Done(from.Index())
}
