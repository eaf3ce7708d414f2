package snapshot

import (
	"bytes"
	"testing"

	"berth"
	"berth/internal/acl"
	"berth/internal/testkit/testutil"
	"berth/store/archive"
	"berth/store/fsm"
	"berth/store/internal/hosttoken"
	"berth/store/state"
)

func stateWith(t *testing.T, index uint64, records ...state.Record) *state.Store {
	t.Helper()
	l := state.NewLoader(nil)
	for _, rec := range records {
		testutil.NoError(t, l.Add(rec))
	}
	return l.Done(index)
}

func stageState(t *testing.T, saved *state.Store, to Target) *Staged {
	t.Helper()
	var file bytes.Buffer
	testutil.NoError(t, Save(&file, to.Dir, saved.Read(), Origin{}, func(index uint64, _ int64) archive.Meta {
		return archive.Meta{Version: 1, Index: index}
	}))
	s, err := Stage(&file, to)
	testutil.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func stagedState(t *testing.T, s *Staged) *state.Reader {
	t.Helper()
	st, err := fsm.Read(s.State(), nil)
	testutil.NoError(t, err)
	return st.Read()
}

func TestStage_LeavesAStateWithoutACLsAsItIs(t *testing.T) {
	saved := stateWith(t, 5, state.Record{KV: &berth.KVEntry{Key: "k", CreateIndex: 5, ModifyIndex: 5}})
	s := stageState(t, saved, Target{Dir: t.TempDir(), State: func() *state.Store { return stateWith(t, 9) }})
	testutil.Equal(t, s.Index, uint64(5))
	testutil.Equal(t, stagedState(t, s).Hash(), saved.Read().Hash())
}

// The archive is as 0.3.0 saves it in a further datacenter, which only its nodes name.
func TestStage_FollowsARevocationBeforeTheRestore(t *testing.T) {
	node := state.Record{Node: &berth.Node{Name: "n", Address: "192.0.2.1", Datacenter: "dc2", CreateIndex: 1, ModifyIndex: 1}}
	root := func(id, secret string) state.Record {
		return state.Record{Token: &berth.ACLToken{
			AccessorID: id, SecretID: secret, Description: "Commands of root on n", CreateIndex: 2, ModifyIndex: 2,
		}}
	}
	running := stateWith(t, 9, root(hosttoken.ID("n", true), "present"))
	to := Target{Dir: t.TempDir(), Datacenter: "dc1", State: func() *state.Store { return running }}
	s := stageState(t, stateWith(t, 5, node, root(hosttoken.ID("dc2/n", true), "saved")), to)
	knows := func(secret string) bool { return stagedState(t, s).TokenByHash(acl.Hash(secret)) != nil }
	testutil.Equal(t, []bool{knows("saved"), knows("present")}, []bool{false, true})

	running = stateWith(t, 12)
	testutil.NoError(t, s.Refresh(to))
	testutil.Equal(t, knows("present"), false)
	testutil.Equal(t, stagedState(t, s).ACLIndex(), uint64(13))
}
