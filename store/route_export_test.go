package store

import "context"

// CountAttempts sends a request that needs the leader, and returns how often it went to a server.
func (s *Store) CountAttempts(ctx context.Context) (attempts int, err error) {
	err = s.withServer(ctx, true, func(ctx context.Context, to peer) error {
		attempts++
		_, err := to.nodeState(ctx, s.cfg.NodeName)
		return err
	})
	return attempts, err
}
