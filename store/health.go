package store

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"berth/store/replica"
)

// unhealthyLag is the lag from which on an agent reports a problem. By then a client agent has
// changed servers, if it can.
const unhealthyLag = replica.StaleAfter + surveyTimeout

// Problems lists why this agent does not work as it should, each with its remedy. It is empty on a
// healthy agent. It waits up to a second for what the leader knows.
func (s *Store) Problems() []string {
	problems := s.clusterProblems()
	if srv, ok := s.role.(*server); ok && srv.raft.ReadOnly() {
		problems = slices.Insert(problems, 0, "the data directory "+s.dir.path+" is on a read-only file system, so this server "+
			"only answers from its files: repair the disk, and mount it for writing")
	}
	if lag := s.lastContact(); s.leader() != "" && lag > unhealthyLag {
		problems = append(problems, s.whyStale(lag))
	}
	return problems
}

// Staleness says why this agent's copy of the catalog may be out of date; nil if it is current.
func (s *Store) Staleness() error {
	switch lag := s.lastContact(); {
	case lag <= unhealthyLag:
		return nil
	case lag >= replica.Never:
		return errors.New("it has not caught up with the leader since its start")
	}
	return fmt.Errorf("it is more than %v behind the leader", unhealthyLag)
}

// HistorySetAside names the directories with committed writes that this server has given up, because
// the leader had other ones; nil if there are none.
func (s *Store) HistorySetAside() error {
	srv, ok := s.role.(*server)
	if !ok {
		return nil
	}
	if dirs := srv.raft.DivergedDirs(); len(dirs) > 0 {
		return fmt.Errorf("the leader had another history; the server's own is in %s", strings.Join(dirs, ", "))
	}
	return nil
}

// FailedUDPProbes counts, by member, the recent gossip probes that only TCP has answered.
func (s *Store) FailedUDPProbes() map[string]int { return s.lan.FailedUDPProbes() }

func (s *Store) whyStale(lag time.Duration) string {
	behind := fmt.Sprintf("is %v behind the leader", lag.Round(time.Second))
	if lag >= replica.Never {
		behind = "has not caught up with the leader since its start"
	}
	if s.cfg.Server {
		return "this server " + behind + ": check the free space in its data directory, " +
			"its connection to the other servers, and its log"
	}
	return "this agent " + behind + ": check that it reaches the servers' port (ports.server), " +
		"and run `berth health` on each server"
}
