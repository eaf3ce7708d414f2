package store

// clusterProblems lists what is wrong with the cluster as a whole, as this agent sees it.
func (s *Store) clusterProblems() []string {
	if s.leader() != "" {
		return nil
	}
	return []string{s.whyNoLeader()}
}
