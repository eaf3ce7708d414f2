package access_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"berth"
	"berth/internal/acl"
	"berth/internal/signal"
	"berth/internal/testkit/testutil"
	"berth/store/access"
	"berth/store/state"
)

func id(kind, n int) string { return fmt.Sprintf("%08d-0000-4000-8000-%012d", kind, n) }

// agent has a state of its own and resolves with it.
type agent struct {
	t     testing.TB
	s     *state.Store
	index uint64
	*access.Resolver
	asked atomic.Int32
}

func newAgent(t testing.TB, mode string) *agent {
	a := &agent{t: t}
	a.Resolver = access.New(access.Config{
		State: func() *state.Store { return a.s }, Datacenter: "dc1", Mode: func() string { return mode },
		Ask: func(context.Context, string) (uint64, error) { a.asked.Add(1); return 0, nil },
	})
	a.s = state.New(func(c state.Commit) { a.Commit(c.Changes) })
	a.index++
	tx := a.s.Begin()
	tx.ACLSet(a.index, mode, "")
	tx.Commit(a.index)
	return a
}

func (a *agent) write(op berth.ACLOp) {
	a.t.Helper()
	if op.Verb == "" {
		op.Verb = berth.ACLCreate
	}
	a.index++
	tx := a.s.Begin()
	_, err := tx.ACL(a.index, time.Now().UnixNano(), &op)
	testutil.NoError(a.t, err)
	tx.Commit(a.index)
}

func (a *agent) policy(n int, rules string, datacenters ...string) berth.ACLLink {
	a.t.Helper()
	a.write(berth.ACLOp{Policy: &berth.ACLPolicy{ID: id(1, n), Name: fmt.Sprint("policy-", n), Rules: rules, Datacenters: datacenters}})
	return berth.ACLLink{ID: id(1, n)}
}

func (a *agent) token(n int, g berth.ACLGrants, roles ...berth.ACLLink) {
	a.t.Helper()
	a.write(berth.ACLOp{Token: &berth.ACLToken{AccessorID: id(3, n), SecretID: id(4, n), Grants: g, Roles: roles}})
}

func (a *agent) rights(secret string) *acl.Rights {
	a.t.Helper()
	r, err := a.Rights(context.Background(), secret)
	testutil.NoError(a.t, err)
	return r
}

func TestRights_WhatHoldsHere(t *testing.T) {
	a := newAgent(t, berth.ACLDeny)
	here := a.policy(1, `key "here" { policy = "write" }`, "dc1")
	there := a.policy(2, `key "there" { policy = "write" }`, "dc2")
	a.write(berth.ACLOp{Role: &berth.ACLRole{ID: id(2, 1), Name: "r", Grants: berth.ACLGrants{Services: []berth.ACLService{{ServiceName: "api"}, {ServiceName: "far", Datacenters: []string{"dc2"}}}}}})
	a.token(1, berth.ACLGrants{Policies: []berth.ACLLink{here, there}, Nodes: []berth.ACLNode{{NodeName: "n1", Datacenter: "dc1"}, {NodeName: "n2", Datacenter: "dc2"}}}, berth.ACLLink{Name: "r"})
	r := a.rights(id(4, 1))
	for _, x := range []struct {
		what acl.Resource
		name string
		want bool
	}{{acl.Key, "here", true}, {acl.Key, "there", false}, {acl.Service, "api", true}, {acl.Service, "far", false}, {acl.Node, "n1", true}, {acl.Node, "n2", false}} {
		if got := r.Allows(x.what, acl.Write, x.name); got != x.want {
			t.Errorf("write %v %s: %v", x.what, x.name, got)
		}
	}
	a.write(berth.ACLOp{Verb: berth.ACLDelete, Policy: &berth.ACLPolicy{ID: here.ID}})
	if a.rights(id(4, 1)).Allows(acl.Key, acl.Read, "here") {
		t.Error("the rules of a deleted policy still hold")
	}
}

func TestRights_Modes(t *testing.T) {
	for mode, want := range map[string]string{
		berth.ACLOff: "true true", berth.ACLAllow: "true false 00000000-0000-0000-0000-000000000002", berth.ACLDeny: "false false 00000000-0000-0000-0000-000000000002",
		berth.ACLDryRun: "false false 00000000-0000-0000-0000-000000000002",
	} {
		a := newAgent(t, mode)
		r := a.rights("")
		testutil.Equal(t, strings.TrimSpace(fmt.Sprint(r.Allows(acl.Key, acl.Read, "k"), r.Allows(acl.ACL, acl.Read, ""), " ", r.Accessor)), want)
		r, err := a.Rights(t.Context(), id(4, 1))
		switch mode {
		case berth.ACLOff:
			testutil.Equal(t, r, acl.Off)
		case berth.ACLDryRun:
			testutil.Equal(t, [2]any{r.Accessor, r.DryRun}, [2]any{"unknown:" + acl.Hash(id(4, 1))[:8], true})
		default:
			if !errors.Is(err, berth.ErrACLNotFound) {
				t.Errorf("%s: unknown token: %v", mode, err)
			}
		}
	}
}

// Tokens with the same policies share their rules. Who keeps an answer for some rights finds it again after changes that do not concern
// them.
func TestRights_AreShared(t *testing.T) {
	a := newAgent(t, berth.ACLDeny)
	p, q := a.policy(1, ""), a.policy(2, "")
	a.token(1, berth.ACLGrants{Policies: []berth.ACLLink{p, q}})
	a.token(2, berth.ACLGrants{Policies: []berth.ACLLink{q, p}})
	one := a.rights(id(4, 1))
	if one.Rules != a.rights(id(4, 2)).Rules {
		t.Error("two tokens with the same policies have rules of their own")
	}
	a.policy(3, "")
	if a.rights(id(4, 1)) != one {
		t.Error("the rights changed with a policy of others")
	}
	a.write(berth.ACLOp{Verb: berth.ACLUpdate, Policy: &berth.ACLPolicy{ID: p.ID, Name: "x", Rules: `operator = "read"`}})
	if r := a.rights(id(4, 1)); r.Same(one) || !r.Allows(acl.Operator, acl.Read, "") {
		t.Error("the rights did not change with their policy")
	}
}

func TestRights_End(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAgent(t, berth.ACLDeny)
		a.write(berth.ACLOp{Token: &berth.ACLToken{AccessorID: id(3, 1), SecretID: id(4, 1), Created: time.Now().UnixNano(), Expires: time.Now().Add(time.Minute).UnixNano()}})
		a.rights(id(4, 1))
		time.Sleep(time.Minute - 1)
		a.rights(id(4, 1))
		time.Sleep(time.Nanosecond)
		if _, err := a.Rights(t.Context(), id(4, 1)); !errors.Is(err, berth.ErrACLNotFound) {
			t.Errorf("after its time: %v", err)
		}
		testutil.Equal(t, int(a.asked.Load()), 0)
	})
}

// The leader is asked once about a token that does not exist, until access control changes.
func TestRights_UnknownTokensAreAskedForOnce(t *testing.T) {
	a := newAgent(t, berth.ACLDeny)
	for range 3 {
		_, _ = a.Rights(t.Context(), id(4, 1))
	}
	testutil.Equal(t, int(a.asked.Load()), 1)
	a.token(1, berth.ACLGrants{})
	a.rights(id(4, 1))
}

func TestRights_NoServer(t *testing.T) {
	for down, want := range map[string]string{"allow": "true <nil>", "deny": "false <nil>", "extend-cache": "false cannot check this token: no server reachable"} {
		a := newAgent(t, berth.ACLDeny)
		a.Down, a.Ask = down, func(context.Context, string) (uint64, error) { return 0, berth.ErrNoServers }
		r, err := a.Rights(t.Context(), id(4, 1))
		testutil.Equal(t, fmt.Sprint(r != nil && r.Allows(acl.Key, acl.Write, "k"), " ", err), want)
		a.rights("") // needs no server
	}
}

func TestNotes(t *testing.T) {
	var n access.Notes
	fresh := n.Fresh.Wait()
	for range 3 {
		n.Add(berth.ACLUse{Accessor: "a"})
	}
	<-fresh
	if all := n.Take(); len(all) != 1 || all[0].Count != 3 || all[0].First == 0 || all[0].Last < all[0].First {
		t.Errorf("notes are %+v", all)
	}
	testutil.Equal(t, len(n.Take()), 0)
	for i := range 10_001 {
		n.Add(berth.ACLUse{Accessor: "b", Name: fmt.Sprint(i)})
	}
	testutil.Equal(t, len(n.Take()), 10_000)
}

func BenchmarkRights(b *testing.B) {
	a := newAgent(b, berth.ACLDeny)
	a.token(1, berth.ACLGrants{Policies: []berth.ACLLink{a.policy(1, `key "a" { policy = "read" }`)}})
	secret, ctx := id(4, 1), b.Context()
	b.ReportAllocs()
	for b.Loop() {
		_, _ = a.Rights(ctx, secret)
	}
}

// After each change of access control, whatever it was, a token is looked up again.
func BenchmarkRights_AfterAChange(b *testing.B) {
	a := newAgent(b, berth.ACLDeny)
	for i := range 2000 {
		a.token(i, berth.ACLGrants{Services: []berth.ACLService{{ServiceName: fmt.Sprint("web-", i)}}})
	}
	for i := 0; b.Loop(); i++ {
		a.Change()
		_, _ = a.Rights(b.Context(), id(4, i%2000))
	}
}

func TestRights_KnownTokensAllocateNothing(t *testing.T) {
	a := newAgent(t, berth.ACLDeny)
	a.token(1, berth.ACLGrants{})
	secret := id(4, 1)
	if n := testing.AllocsPerRun(100, func() { _, _ = a.Rights(context.Background(), secret) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// A role keeps its link to a deleted policy, and another datacenter's copy can bring that back.
func TestRights_EndWhenALinkedPolicyReturns(t *testing.T) {
	a := newAgent(t, berth.ACLDeny)
	const rules = `operator = "read"`
	p := a.policy(1, rules)
	a.write(berth.ACLOp{Role: &berth.ACLRole{ID: id(2, 1), Name: "r", Grants: berth.ACLGrants{Policies: []berth.ACLLink{p}}}})
	a.token(1, berth.ACLGrants{}, berth.ACLLink{Name: "r"})
	a.write(berth.ACLOp{Verb: berth.ACLDelete, Policy: &berth.ACLPolicy{ID: p.ID}})
	without := a.rights(id(4, 1))
	a.policy(1, rules)
	testutil.Equal(t, signal.Closed(without.Ended), true)
	testutil.Equal(t, a.rights(id(4, 1)).Allows(acl.Operator, acl.Read, ""), true)
}

func TestRights_EndWithTheMode(t *testing.T) {
	a := newAgent(t, berth.ACLAllow)
	allowed := a.rights("")
	tx := a.s.Begin()
	tx.ACLSet(a.index+1, berth.ACLDeny, "")
	tx.Commit(a.index + 1)
	testutil.Equal(t, signal.Closed(allowed.Ended), true)
	testutil.Equal(t, a.rights("").Allows(acl.Key, acl.Read, "k"), false)
}

// The index of responses is at least Since, so a later one would end the token's next blocking query.
func TestRights_KeepTheirIndexAmongManyTokens(t *testing.T) {
	a := newAgent(t, berth.ACLDeny)
	var since []uint64
	for i := range 1500 {
		a.token(i, berth.ACLGrants{Services: []berth.ACLService{{ServiceName: fmt.Sprint("web-", i)}}})
		since = append(since, a.rights(id(4, i)).Since)
	}
	for i, want := range since {
		testutil.Equal(t, a.rights(id(4, i)).Since, want)
	}
}

func TestRights_ShareRulesOnlyWhileATokenHasThem(t *testing.T) {
	a := newAgent(t, berth.ACLDeny)
	grants := berth.ACLGrants{Policies: []berth.ACLLink{a.policy(1, `key "a" { policy = "write" }`)}}
	a.token(1, grants)
	a.token(2, grants)
	former := weak.Make(a.rights(id(4, 1)).Rules)
	runtime.GC()
	testutil.Equal(t, a.rights(id(4, 2)).Rules == former.Value(), true)

	a.write(berth.ACLOp{Verb: berth.ACLUpdate, Policy: &berth.ACLPolicy{ID: id(1, 1), Name: "policy-1"}})
	testutil.Equal(t, a.rights(id(4, 1)).Rules == a.rights(id(4, 2)).Rules, true)
	runtime.GC()
	testutil.Equal(t, former.Value() == nil, true)
	runtime.KeepAlive(a)
}
