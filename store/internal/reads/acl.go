package reads

import (
	"context"

	"github.com/hashicorp/go-memdb"

	"berth"
	"berth/store/state"
)

// ACLPolicies lists the policies by name.
func (s *Reader) ACLPolicies(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLPolicy, berth.QueryMeta, error) {
	return read(ctx, s, q, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.ACLPolicy) {
		return r.ACLPolicies(ws)
	})
}

// ACLRoles lists the roles by name.
func (s *Reader) ACLRoles(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLRole, berth.QueryMeta, error) {
	return read(ctx, s, q, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.ACLRole) {
		return r.ACLRoles(ws)
	})
}

// ACLTokens lists the tokens by accessor.
func (s *Reader) ACLTokens(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLToken, berth.QueryMeta, error) {
	return read(ctx, s, q, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.ACLToken) {
		return r.ACLTokens(ws, s.source.Now())
	})
}

// ACLToken returns one token, nil: unknown.
func (s *Reader) ACLToken(ctx context.Context, accessor string, q berth.QueryOptions) (*berth.ACLToken, berth.QueryMeta, error) {
	return read(ctx, s, q, func(ws memdb.WatchSet, r *state.Reader) (uint64, *berth.ACLToken) {
		return r.ACLToken(ws, accessor, s.source.Now())
	})
}

// ACLUses lists what mode deny would have refused.
func (s *Reader) ACLUses(ctx context.Context, q berth.QueryOptions) ([]*berth.ACLUse, berth.QueryMeta, error) {
	return read(ctx, s, q, func(ws memdb.WatchSet, r *state.Reader) (uint64, []*berth.ACLUse) {
		return r.ACLUses(ws)
	})
}
