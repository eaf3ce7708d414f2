package store

import "context"

// CLIID is the ID that 0.2.0 gave to a host's token in every datacenter.
var CLIID = cliID

func (s *Store) ReplaceCLITokens(ctx context.Context) error {
	return s.role.(*server).replaceCLITokens(ctx)
}
