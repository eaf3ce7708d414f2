package state_test

import (
	"fmt"
	"strings"
	"testing"

	"berth"
	"berth/internal/acl"
	"berth/internal/testkit/testutil"
	"berth/store/state"
)

func aclID(kind, n int) string { return fmt.Sprintf("%08d-0000-4000-8000-%012d", kind, n) }

func (b *box) acl(verb string, object any) (out berth.ACLOp, err error) {
	op := berth.ACLOp{Verb: verb}
	switch x := object.(type) {
	case berth.ACLPolicy:
		op.Policy = &x
	case berth.ACLRole:
		op.Role = &x
	case berth.ACLToken:
		op.Token = &x
	}
	b.do(func(tx *state.Tx, idx uint64) { out, err = tx.ACL(idx, 0, &op) })
	return out, err
}

func (b *box) mustACL(verb string, object any) berth.ACLOp {
	b.t.Helper()
	op, err := b.acl(verb, object)
	testutil.NoError(b.t, err)
	return op
}

func link(names ...string) (all []berth.ACLLink) {
	for _, n := range names {
		all = append(all, berth.ACLLink{Name: n})
	}
	return all
}

// The texts are those of Consul: clients look for them.
func TestTx_ACL_Refuses(t *testing.T) {
	b := newBox(t)
	b.mustACL(berth.ACLCreate, berth.ACLPolicy{ID: aclID(1, 1), Name: "web"})
	b.mustACL(berth.ACLCreate, berth.ACLRole{ID: aclID(2, 1), Name: "ops"})
	b.mustACL(berth.ACLCreate, berth.ACLToken{AccessorID: aclID(3, 1), SecretID: aclID(4, 1)})
	policy := func(name string) berth.ACLPolicy { return berth.ACLPolicy{ID: aclID(1, 9), Name: name} }
	role := func(g berth.ACLGrants) berth.ACLRole { return berth.ACLRole{ID: aclID(2, 9), Name: "r", Grants: g} }
	token := func(f func(*berth.ACLToken)) berth.ACLToken {
		x := berth.ACLToken{AccessorID: aclID(3, 9), SecretID: aclID(4, 9)}
		f(&x)
		return x
	}
	old := func(f func(*berth.ACLToken)) berth.ACLToken {
		x := berth.ACLToken{AccessorID: aclID(3, 1)}
		f(&x)
		return x
	}
	unknown := aclID(9, 9)
	for _, x := range []struct {
		verb   string
		object any
		text   string
	}{
		{berth.ACLCreate, policy(""), "Invalid Policy: no Name is set"},
		{berth.ACLCreate, policy("a b"), "Invalid Policy: invalid Name. Only alphanumeric characters, a single '/', '-' and '_' are allowed"},
		{berth.ACLCreate, policy("a/b/c"), "Invalid Policy: invalid Name. Only alphanumeric characters, a single '/', '-' and '_' are allowed"},
		{berth.ACLCreate, policy("builtin/x"), "Invalid Policy: invalid Name. Names cannot be prefixed with '/' or 'builtin/'"},
		{berth.ACLCreate, policy(strings.Repeat("n", 129)), "Invalid Policy: invalid Name. Length must be greater than 0 and less than 128"},
		{berth.ACLCreate, policy("web"), `Invalid Policy: A Policy with Name "web" already exists`},
		{berth.ACLCreate, policy(berth.ACLManagementName), `Invalid Policy: A Policy with Name "global-management" already exists`},
		{berth.ACLUpdate, policy("x"), "cannot find policy " + aclID(1, 9)},
		{berth.ACLDelete, policy("x"), "ACL not found"},
		{berth.ACLDelete, berth.ACLPolicy{ID: berth.ACLManagementID}, "Delete operation not permitted on the builtin global-management policy"},
		{berth.ACLCreate, berth.ACLRole{ID: unknown}, "Invalid Role: no Name is set"},
		{berth.ACLCreate, berth.ACLRole{ID: unknown, Name: "a b"}, "Invalid Role: invalid Name. Only alphanumeric characters, '-' and '_' are allowed"},
		{berth.ACLCreate, berth.ACLRole{ID: unknown, Name: "ops"}, `Invalid Role: A Role with Name "ops" already exists`},
		{berth.ACLUpdate, role(berth.ACLGrants{}), "cannot find role " + aclID(2, 9)},
		{berth.ACLCreate, role(berth.ACLGrants{Policies: link("nope")}), `No such ACL policy with name "nope"`},
		{berth.ACLCreate, role(berth.ACLGrants{Policies: []berth.ACLLink{{ID: unknown}}}), "No such policy with ID: " + unknown},
		{berth.ACLCreate, role(berth.ACLGrants{Services: []berth.ACLService{{ServiceName: "Up"}}}), "Service identity has an invalid name. Only lowercase alphanumeric characters, '-' and '_' are allowed"},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.AccessorID = aclID(3, 1) }), "Invalid Token: AccessorID is already in use"},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.SecretID = aclID(4, 1) }), "Invalid Token: SecretID is already in use"},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.SecretID = "x" }), "Invalid Token: SecretID - not a valid UUID"},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.AccessorID = berth.ACLReservedIDs + "77" }), `Invalid Token: AccessorID - UUIDs with the prefix "00000000-0000-0000-0000-0000000000" are reserved`},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.Grants.Policies = []berth.ACLLink{{ID: unknown}} }), `No such ACL policy with ID "` + unknown + `"`},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.Roles = link("nope") }), `No such ACL role with name "nope"`},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.Expires = 30*second - 99 }), "ExpirationTime cannot be less than 1m0s in the future (was 30s)"},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.Created, x.Expires = 99*second, second }), "ExpirationTime cannot be before CreateTime"},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.Grants.Services = []berth.ACLService{{ServiceName: "A_"}} }), `Service identity "A_" has an invalid name. Only lowercase alphanumeric characters, '-' and '_' are allowed`},
		{berth.ACLCreate, token(func(x *berth.ACLToken) { x.Grants.Nodes = []berth.ACLNode{{NodeName: "n1"}} }), "Node identity is missing the datacenter field on this token"},
		{berth.ACLCreate, token(func(x *berth.ACLToken) {
			x.Local, x.Grants.Services = true, []berth.ACLService{{ServiceName: "a", Datacenters: []string{"dc1"}}}
		}), `Service identity "a" cannot specify a list of datacenters on a local token`},
		{berth.ACLUpdate, old(func(x *berth.ACLToken) { x.SecretID = unknown }), "Changing a token's SecretID is not permitted"},
		{berth.ACLUpdate, old(func(x *berth.ACLToken) { x.Local = true }), "Cannot toggle local mode of " + aclID(3, 1)},
		{berth.ACLUpdate, old(func(x *berth.ACLToken) { x.Expires = 99 * second }), "Cannot change expiration time of " + aclID(3, 1)},
		{berth.ACLUpdate, token(func(*berth.ACLToken) {}), `Cannot find token "` + aclID(3, 9) + `"`},
		{berth.ACLDelete, berth.ACLToken{AccessorID: berth.ACLAnonymousID}, "Delete operation not permitted on the anonymous token"},
	} {
		before := b.read().Hash()
		if _, err := b.acl(x.verb, x.object); err == nil || err.Error() != x.text {
			t.Errorf("%s %+v: %v\nwant %s", x.verb, x.object, err, x.text)
		}
		if b.read().Hash() != before {
			t.Errorf("%s %+v: refused and written", x.verb, x.object)
		}
	}
}

func TestTx_ACL_Links(t *testing.T) {
	b := newBox(t)
	web := b.mustACL(berth.ACLCreate, berth.ACLPolicy{ID: aclID(1, 1), Name: "web"}).Policy
	b.mustACL(berth.ACLCreate, berth.ACLRole{ID: aclID(2, 1), Name: "ops", Grants: berth.ACLGrants{Policies: link("WEB", "web")}})
	made := b.mustACL(berth.ACLCreate, berth.ACLToken{AccessorID: aclID(3, 1), SecretID: aclID(4, 1), Description: "d", Roles: link("ops"),
		Grants: berth.ACLGrants{Policies: []berth.ACLLink{{Name: "web"}, {ID: web.ID}, {Name: berth.ACLReadOnlyName}}}}).Token
	testutil.Equal(t, made.Grants.Policies, []berth.ACLLink{{ID: web.ID, Name: "web"}, {ID: berth.ACLReadOnlyID, Name: berth.ACLReadOnlyName}})

	b.mustACL(berth.ACLUpdate, berth.ACLPolicy{ID: web.ID, Name: "www"})
	idx, got := b.read().ACLToken(nil, made.AccessorID, 0)
	testutil.Equal(t, got.Grants.Policies[0].Name, "www")
	testutil.Equal(t, [2]uint64{idx, got.ModifyIndex}, [2]uint64{b.index, made.ModifyIndex})

	b.mustACL(berth.ACLDelete, berth.ACLPolicy{ID: web.ID})
	b.mustACL(berth.ACLDelete, berth.ACLRole{ID: aclID(2, 1)})
	idx, got = b.read().ACLToken(nil, made.AccessorID, 0)
	testutil.Equal(t, [2]int{len(got.Grants.Policies), len(got.Roles)}, [2]int{1, 0})
	testutil.Equal(t, idx, b.index)
	testutil.Equal(t, b.lastCommit().Changes, []berth.Change{{ACL: true}, {ACLObject: aclID(2, 1)}})

	got = b.mustACL(berth.ACLUpdate, berth.ACLToken{AccessorID: made.AccessorID}).Token // replaced whole, except what never changes
	if got.Description != "" || len(got.Grants.Policies) > 0 || got.SecretID != made.SecretID || got.CreateIndex != made.CreateIndex || got.ModifyIndex != b.index {
		t.Errorf("updated token is %+v", got)
	}
}

// Built-in objects have no row until they are changed: older agents could not read it.
func TestReader_ACL_BuiltIn(t *testing.T) {
	b := newBox(t)
	_, policies := b.read().ACLPolicies(nil)
	_, tokens := b.read().ACLTokens(nil, 0)
	testutil.Equal(t, [2]int{len(policies), len(tokens)}, [2]int{2, 1})
	for rec := range b.read().Records() {
		if rec.Index == nil {
			t.Errorf("an empty state has the row %+v", rec)
		}
	}
	b.mustACL(berth.ACLUpdate, berth.ACLToken{AccessorID: berth.ACLAnonymousID, Grants: berth.ACLGrants{Policies: link(berth.ACLReadOnlyName)}})
	b.mustACL(berth.ACLUpdate, berth.ACLPolicy{ID: berth.ACLReadOnlyID, Name: berth.ACLReadOnlyName, Description: "mine"})
	if x := b.read().TokenByHash(acl.Hash(berth.ACLAnonymousToken)); len(x.Grants.Policies) != 1 || x.SecretID != berth.ACLAnonymousToken {
		t.Errorf("anonymous token is %+v", x)
	}
	if p := b.read().ACLPolicy(berth.ACLReadOnlyID); p.Description != "mine" || p.Rules != acl.ReadOnlyRules {
		t.Errorf("policy is %+v", p)
	}
}

func TestTx_ACLBootstrap(t *testing.T) {
	b := newBox(t)
	first := func(n int, initial string) (made bool, err error) {
		b.do(func(tx *state.Tx, idx uint64) {
			_, made, err = tx.ACLBootstrap(idx, 0, &berth.ACLToken{AccessorID: aclID(3, n), SecretID: aclID(4, n)}, initial)
		})
		return made, err
	}
	for i, x := range []struct {
		initial string
		made    bool
		text    string
	}{
		{"", true, "<nil>"},
		{"", false, "Permission denied: ACL bootstrap no longer allowed (reset index: 1); on a server run: berth acl reset"},
		{"hash", true, "<nil>"},
		{"hash", false, "<nil>"},
		{"hash2", true, "<nil>"},
	} {
		if made, err := first(i, x.initial); made != x.made || fmt.Sprint(err) != x.text {
			t.Errorf("%d: made %v, %v", i, made, err)
		}
	}
	b.do(func(tx *state.Tx, idx uint64) { tx.ACLSet(idx, berth.ACLDeny, "") })
	s := b.read().ACLSettings()
	testutil.Equal(t, s, state.ACLSettings{Mode: berth.ACLDeny, Bootstrapped: 1, Initial: []string{"hash", "hash2"}})
}

// The configuration may have any secret for the first management token, and Consul's users have such ones. The token can be updated.
func TestTx_ACLBootstrap_initialSecretIsNoUUID(t *testing.T) {
	b := newBox(t)
	root := berth.ACLToken{AccessorID: aclID(3, 1), SecretID: "root"}
	bootstrap := func(initial string) (made bool, err error) {
		b.do(func(tx *state.Tx, idx uint64) { _, made, err = tx.ACLBootstrap(idx, 0, &root, initial) })
		return made, err
	}
	if made, err := bootstrap(""); made || err == nil || err.Error() != "Invalid Token: SecretID - not a valid UUID" {
		t.Errorf("by API: made %v, %v", made, err)
	}
	if made, err := bootstrap(acl.Hash("root")); !made || err != nil {
		t.Errorf("by configuration: made %v, %v", made, err)
	}
	b.mustACL(berth.ACLUpdate, berth.ACLToken{AccessorID: root.AccessorID, Description: "ours"})
	if x := b.read().TokenByHash(acl.Hash("root")); x == nil || x.Description != "ours" {
		t.Errorf("the token is %+v", x)
	}
}

func TestTx_ACLExpire(t *testing.T) {
	b := newBox(t)
	for i, end := range []int64{0, 60 * second, 90 * second} {
		b.mustACL(berth.ACLCreate, berth.ACLToken{AccessorID: aclID(3, i), SecretID: aclID(4, i), Expires: end})
	}
	over, next := b.read().ExpiredTokens(60 * second)
	testutil.Equal(t, over, []string{aclID(3, 1)})
	testutil.Equal(t, next, 90*second)
	b.do(func(tx *state.Tx, idx uint64) {
		tx.ACLExpire(idx, 60*second, []string{aclID(3, 0), aclID(3, 1), aclID(3, 2)})
	})
	_, left := b.read().ACLTokens(nil, 0)
	testutil.Equal(t, len(left), 3) // one is the anonymous token
	if b.read().TokenByHash(acl.Hash(aclID(4, 1))) != nil {
		t.Error("the expired token is still found by its secret")
	}
}

// The counts of refusals stay within their limit; the least recent ones go.
func TestTx_ACLUses(t *testing.T) {
	b := newBox(t)
	var uses []berth.ACLUse
	for i := range 10_050 {
		uses = append(uses, berth.ACLUse{Accessor: "a", Name: fmt.Sprint(i), Count: 1, First: int64(i), Last: int64(i)})
	}
	b.do(func(tx *state.Tx, idx uint64) { tx.ACLUses(idx, uses) })
	b.do(func(tx *state.Tx, idx uint64) {
		tx.ACLUses(idx, []berth.ACLUse{{Accessor: "a", Name: "10049", Count: 2, First: 3, Last: 4}})
	})
	_, all := b.read().ACLUses(nil)
	testutil.Equal(t, len(all), 10_000)
	for _, u := range all {
		if u.Name == "49" || u.Name == "10049" && (u.Count != 3 || u.First != 3 || u.Last != 10_049) {
			t.Errorf("there is %+v", *u)
		}
	}
	b.do(func(tx *state.Tx, idx uint64) { tx.ACLForget(idx, "a") })
	if idx, all := b.read().ACLUses(nil); len(all) > 0 || idx != b.index {
		t.Errorf("%d rows at %d", len(all), idx)
	}
}

// Objects come as they are in the other datacenter, also before what they link to.
func TestTx_ACLCopy(t *testing.T) {
	b := newBox(t)
	b.mustACL(berth.ACLCreate, berth.ACLToken{AccessorID: aclID(3, 1), SecretID: aclID(4, 1), Local: true})
	policy := berth.ACLPolicy{ID: aclID(1, 1), Name: "web", ModifyIndex: 99}
	token := func(n, secret int) berth.ACLOp {
		return berth.ACLOp{Token: &berth.ACLToken{AccessorID: aclID(3, n), SecretID: aclID(4, secret), Grants: berth.ACLGrants{Policies: []berth.ACLLink{{ID: policy.ID}}}}}
	}
	b.do(func(tx *state.Tx, idx uint64) {
		tx.ACLCopy(idx, []berth.ACLOp{token(1, 5), token(2, 2), token(3, 1), {Policy: &policy}})
	})
	_, all := b.read().ACLTokens(nil, 0)
	testutil.Equal(t, len(all), 3) // with the anonymous one; neither the local token nor its secret is taken over
	copied := b.read().TokenByHash(acl.Hash(aclID(4, 2)))
	if _, shown := b.read().ACLToken(nil, aclID(3, 2), 0); copied == nil || shown.Grants.Policies[0].Name != "web" || shown.ModifyIndex != b.index {
		t.Errorf("copied %+v, shown as %+v", copied, shown)
	}
	if local := b.read().TokenByHash(acl.Hash(aclID(4, 1))); local == nil || !local.Local {
		t.Errorf("the local token is %+v", local)
	}
	b.do(func(tx *state.Tx, idx uint64) {
		tx.ACLCopy(idx, []berth.ACLOp{{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: aclID(3, 2)}}})
	})
	if b.read().TokenByHash(acl.Hash(aclID(4, 2))) != nil {
		t.Error("a removed token is still there")
	}
}
