package store

import (
	"context"
	"sync/atomic"

	"berth/store/internal/hosttoken"
)

// CLIID is the ID that 0.2.0 gave to a host's token in every datacenter.
var CLIID = hosttoken.ID

func (s *Store) ReplaceCLITokens(ctx context.Context) error {
	return s.role.(*server).hostTokens.ReplaceAll(ctx)
}

// probedContext calls probe wherever its user could be interrupted.
type probedContext struct {
	context.Context
	probe func()
}

func (c probedContext) Done() <-chan struct{} {
	c.probe()
	return c.Context.Done()
}

// MakeAndRevokeCLIToken reports whether a client's token was without its policy between two writes.
func (s *Store) MakeAndRevokeCLIToken(ctx context.Context, node string) (bool, error) {
	srv := s.role.(*server)
	if _, err := srv.hostTokens.Issue(ctx, node, false); err != nil {
		return false, err
	}
	var bare atomic.Bool
	err := srv.hostTokens.Revoke(probedContext{ctx, func() {
		if _, t := srv.state().Read().ACLToken(nil, hosttoken.ID(node, false), 0); t != nil && len(t.Grants.Policies) == 0 {
			bare.Store(true)
		}
	}}, node)
	return bare.Load(), err
}
