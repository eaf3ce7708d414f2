package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/state"
)

// versionOf names a row and its ModifyIndex; "" for rows that have none.
func versionOf(r state.Record) string {
	switch {
	case r.Node != nil:
		return fmt.Sprintln("node", r.Node.Name, r.Node.ModifyIndex)
	case r.Service != nil:
		return fmt.Sprintln("service", r.Service.Node, r.Service.ID, r.Service.ModifyIndex)
	case r.Check != nil:
		return fmt.Sprintln("check", r.Check.Node, r.Check.CheckID, r.Check.ModifyIndex)
	case r.KV != nil:
		return fmt.Sprintf("key %x %d", r.KV.Key, r.KV.ModifyIndex)
	case r.Session != nil:
		return fmt.Sprintln("session", r.Session.ID, r.Session.ModifyIndex)
	case r.Query != nil:
		return fmt.Sprintln("query", r.Query.ID, r.Query.ModifyIndex)
	case r.Autopilot != nil:
		return fmt.Sprintln("autopilot", r.Autopilot.ModifyIndex)
	case r.Policy != nil:
		return fmt.Sprintln("policy", r.Policy.ID, r.Policy.ModifyIndex)
	case r.Role != nil:
		return fmt.Sprintln("role", r.Role.ID, r.Role.ModifyIndex)
	case r.Token != nil:
		return fmt.Sprintln("token", r.Token.AccessorID, r.Token.ModifyIndex)
	}
	return ""
}

func TestFSM_TwoStatesOfARowNeverShareAnIndex(t *testing.T) {
	for seed := range uint64(12) {
		g, f, seen := newGen(seed), newFeeder(t), map[string]string{}
		for range randomSteps {
			f.apply(f.encode(g.next()))
			for rec := range f.f.State().Read().Records() {
				version := strings.ToLower(versionOf(rec))
				if version == "" {
					continue
				}
				text := recordText(rec)
				if was, ok := seen[version]; ok && was != text {
					t.Fatalf("seed %d: one index for\n%s\n%s", seed, was, text)
				}
				seen[version] = text
			}
		}
	}
}

// A reader that saw half of a command at its index would wait in vain for the other half.
func TestTx_ReadersNeverSeePartOfACommand(t *testing.T) {
	var c command.Catalog
	for i := range 1000 {
		r := &berth.Registration{Node: fmt.Sprint("n", i), Address: "10.0.0.1"}
		c.Ops = append(c.Ops, berth.CatalogOp{Register: r})
	}
	s := state.New(nil)
	tx := s.Begin()
	tx.Catalog(1, 0, c.Ops)
	_, nodes := s.Read().Nodes(nil)
	testutil.Equal(t, len(nodes), 0)
	tx.Commit(1)
	_, nodes = s.Read().Nodes(nil)
	testutil.Equal(t, len(nodes), 1000)
}

func TestFSM_VerifySeesTheStateAtItsOwnIndex(t *testing.T) {
	f := newFeeder(t)
	var seen *state.Reader
	f.f.OnVerify = func(r *state.Reader) { seen = r }
	set := func(key string) command.Command {
		return &command.KV{Op: berth.KVOp{Verb: berth.KVSet, Entry: berth.KVEntry{Key: key}}}
	}
	var logs []*raft.Log
	for i, c := range []command.Command{set("before"), &command.Verify{}, set("after")} {
		logs = append(logs, &raft.Log{Index: uint64(i + 1), Data: f.encode(c)})
	}
	f.f.ApplyBatch(logs)
	_, keys := seen.KVKeys(nil, "", "")
	testutil.Equal(t, fmt.Sprint(seen.Index(), keys), "2 [before]")
}
