package formation

import (
	"slices"
)

// WhyStuck says why this server will not get a leader by waiting, with the remedy; "" if it may.
func (s *Formation) WhyStuck() string {
	if !s.cfg.Raft.Started() {
		return ""
	}
	var withData []string
	for _, srv := range s.cfg.Directory.OtherServers() {
		if srv.Cluster != "" {
			withData = append(withData, srv.Name)
		}
	}
	switch {
	case s.raft.Empty() && len(withData) > 0:
		return "this server is empty, and waits for a leader to add it. Start the other servers. " +
			"Only if you know that too few are left for a leader, run `berth recover` on " + slices.Min(withData)
	case s.first.awaitsInit():
		return "this server has lost its data, and waits for its cluster. If other servers are left, start them. If " +
			"they run, as after a key rotation, run `berth init -join TOKEN -server` here, with a token from " +
			"`berth join-token create` there. If it was the only one, `berth recover` brings it back from a backup, " +
			"and `berth init` starts an empty cluster"
	case s.raft.Refilling():
		return "this server's raft files were set aside, and it waits for a leader to refill it: " +
			`start the other servers. If they are corrupt too, see "A file is corrupt" in docs/reference/repairs.md`
	}
	return ""
}
