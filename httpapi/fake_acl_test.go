package httpapi_test

import (
	"context"
	"sync"
	"testing"

	"berth"
	"berth/internal/acl"
	"berth/internal/testkit/testutil"
)

// fakeACL knows what tokens may do, and has no objects: acl_test.go tests them with a real store. The zero value is off.
type fakeACL struct {
	mu     sync.Mutex // guards all below
	tokens map[string]*acl.Rights
	err    error    // for every token
	asked  []string // secrets
	notes  []berth.ACLUse
}

func (f *fakeACL) Rights(_ context.Context, secret string) (*acl.Rights, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.asked = append(f.asked, secret)
	if f.err != nil {
		return nil, f.err
	}
	if f.tokens == nil {
		return acl.Off, nil
	}
	if r := f.tokens[secret]; r != nil {
		return r, nil
	}
	return nil, berth.ErrACLNotFound
}

func (f *fakeACL) ACLMode() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.tokens == nil {
		return berth.ACLOff
	}
	return berth.ACLDeny
}

func (f *fakeACL) AgentRights(node string) *acl.Rights { return acl.ForAgent(node, acl.Deny) }
func (f *fakeACL) RightsChanged() <-chan struct{}      { return nil }

func (f *fakeACL) Note(u berth.ACLUse) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.notes = append(f.notes, u)
}

// management makes the client without a token a manager.
func (f *fakeACL) management(t testing.TB) {
	p, _, err := acl.Parse("global-management", acl.ManagementRules)
	testutil.NoError(t, err)
	f.tokens = map[string]*acl.Rights{"": {Rules: acl.Compile([]*acl.Policy{p}, acl.Deny), Accessor: berth.ACLAnonymousID}}
}

// The fake has one object of each kind, named x with the ID x, which never changes.

func (f *fakeACL) ACLPolicies(context.Context, berth.QueryOptions) (out []*berth.ACLPolicy, m berth.QueryMeta, err error) {
	return []*berth.ACLPolicy{{ID: "x", Name: "x"}}, m, nil
}

func (f *fakeACL) ACLRoles(context.Context, berth.QueryOptions) (out []*berth.ACLRole, m berth.QueryMeta, err error) {
	return []*berth.ACLRole{{ID: "x", Name: "x"}}, m, nil
}

func (f *fakeACL) ACLTokens(context.Context, berth.QueryOptions) (out []*berth.ACLToken, m berth.QueryMeta, err error) {
	return []*berth.ACLToken{{AccessorID: "x"}}, m, nil
}

func (f *fakeACL) ACLToken(context.Context, string, berth.QueryOptions) (out *berth.ACLToken, m berth.QueryMeta, err error) {
	return &berth.ACLToken{AccessorID: "x"}, m, nil
}

func (f *fakeACL) ACLWrite(_ context.Context, op berth.ACLOp) (stored berth.ACLOp, err error) {
	return op, nil
}

func (f *fakeACL) ACLBootstrap(context.Context, string) (*berth.ACLToken, error) {
	return &berth.ACLToken{}, nil
}
func (f *fakeACL) ACLStatus(context.Context) (berth.ACLStatus, error) { return berth.ACLStatus{}, nil }
func (f *fakeACL) ACLReplication() berth.ACLReplication               { return berth.ACLReplication{} }
func (f *fakeACL) ACLAdopt(context.Context) error                     { return nil }
func (f *fakeACL) ACLForgetUses(context.Context, string) error        { return nil }
func (f *fakeACL) ACLUses(context.Context, berth.QueryOptions) (out []*berth.ACLUse, m berth.QueryMeta, err error) {
	return nil, m, nil
}

// forget deletes a token.
func (f *fakeACL) forget(secret string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.tokens, secret)
}
