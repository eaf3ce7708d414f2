package store

// LeaveGossip is the leave of an earlier release, which goes on when the leader has refused to end its vote.
func (s *Store) LeaveGossip() error {
	s.directory.Leaving.Store(true)
	return s.directory.Leave()
}
