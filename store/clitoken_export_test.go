package store

import (
	"context"

	"berth/store/internal/hosttoken"
)

// CLIID is the ID that 0.2.0 gave to a host's token in every datacenter.
var CLIID = hosttoken.ID

func (s *Store) ReplaceCLITokens(ctx context.Context) error {
	return s.role.(*server).hostTokens.ReplaceAll(ctx)
}
