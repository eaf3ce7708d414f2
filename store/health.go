package store

import (
	"fmt"
	"strings"

	"berth/internal/problems"
	"berth/store/replica"
)

// unhealthyLag is the lag from which on an agent reports a problem. By then a client agent has
// changed servers, if it can.
const unhealthyLag = replica.StaleAfter + surveyTimeout

// Problems lists why this agent does not work as it should, each with its remedy. It is empty on a
// healthy agent. It waits up to a second for what the leader knows.
func (s *Store) Problems() []string {
	unhealthy, _ := problems.Health(append(s.Findings(), s.ClusterFindings()...))
	return unhealthy
}

// Findings lists what is wrong with this agent's own copy of the data.
func (s *Store) Findings() (list []problems.Finding) {
	if s.absence != "" {
		return []problems.Finding{s.absence.finding()}
	}
	check := "that it reaches the servers' port (ports.server), and run `berth health` on each server."
	if srv, ok := s.role.(*server); ok {
		list = append(srv.raftFindings(), s.wanJoinFindings()...)
		check = "the free space in its data directory, its connection to the other servers, and its log."
	}
	list = append(list, s.certFindings()...)
	if err := s.Staleness(); err != nil {
		list = append(list, problems.Finding{Kind: problems.KindStaleReplica, Why: err.Error(), Remedy: "Check " + check})
	}
	return list
}

func (s *server) raftFindings() (list []problems.Finding) {
	if s.raft.ReadOnly() {
		list = append(list, problems.Finding{
			Kind: problems.KindReadOnly, Why: "the data directory " + s.dir.path + " is on a read-only file system",
			Remedy: "Repair the disk, and mount it for writing.",
		})
	}
	if dirs := s.raft.DivergedDirs(); len(dirs) > 0 {
		why := "the leader had another history; the server's own was set aside in " + strings.Join(dirs, ", ")
		list = append(list, problems.Finding{Kind: problems.KindHistorySetAside, Why: why})
	}
	return list
}

// Staleness says why this agent's copy of the catalog may be out of date; nil if it is current.
func (s *Store) Staleness() error {
	role := "agent"
	if s.cfg.Server {
		role = "server"
	}
	switch lag := s.lastContact(); {
	case lag <= unhealthyLag:
		return nil
	case lag >= replica.Never:
		return fmt.Errorf("this %s has not caught up with the leader since its start", role)
	}
	return fmt.Errorf("this %s is more than %v behind the leader", role, unhealthyLag)
}

// FailedUDPProbes counts, by member, the recent gossip probes that only TCP has answered.
func (s *Store) FailedUDPProbes() map[string]int { return s.lan.FailedUDPProbes() }
