package store

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/store/internal/lag"

	"berth/internal/problems"
	"berth/store/replica"
)

// unhealthyLag is the lag from which on an agent reports a problem. By then a client agent has
// changed servers, if it can.
const unhealthyLag = replica.StaleAfter + lag.SurveyTimeout

// Problems lists why this agent does not work as it should, each with its remedy. It is empty on a
// healthy agent. It waits up to a second for what the leader knows.
func (s *Store) Problems() []string {
	unhealthy, _ := problems.Health(append(s.Findings(), s.ClusterFindings()...))
	return unhealthy
}

// Findings lists what is wrong with this agent's own copy of the data.
func (s *Store) Findings() []problems.Finding {
	if s.absence != "" {
		out := s.absence.finding()
		if s.cfg.Server && s.absence == absenceRevoked && slices.Contains(s.operator.Peers(), s.self.Addr) { // removed while apart
			out.Remedy += " But if this server has run apart after a recovery, first join with -server: that saves the writes which only it has."
		}
		return []problems.Finding{out}
	}
	list, check := s.findings()
	list = append(list, s.roster.Findings()...)
	if err := s.Staleness(); err != nil {
		list = append(list, problems.Finding{Kind: problems.KindStaleReplica, Why: err.Error(), Remedy: "Check " + check})
	}
	return list
}

func (c *client) findings() (list []problems.Finding, ifStale string) {
	return nil, "that it reaches the servers' port (ports.server), and run `berth health` on each server."
}

func (s *server) findings() (list []problems.Finding, ifStale string) {
	list = slices.Concat(s.raftFindings(), s.joiner.Findings(), s.missing.Findings())
	if s.forks.Problem().Kind == "" { // else the fork explains why other hosts have other rosters
		list = append(list, s.rosterServer.Findings()...)
	}
	return list, "the free space in its data directory, its connection to the other servers, and its log."
}

func (s *server) raftFindings() (list []problems.Finding) {
	if s.raft.ReadOnly() {
		list = append(list, problems.Finding{
			Kind: problems.KindReadOnly, Why: "the data directory " + s.dataDir.Path + " is on a read-only file system",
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
	switch behind := s.lastContact(); {
	case behind <= unhealthyLag:
		return nil
	case behind >= replica.Never:
		return fmt.Errorf("this %s has not caught up with the leader since its start", role)
	}
	return fmt.Errorf("this %s is more than %v behind the leader", role, unhealthyLag)
}

// FailedUDPProbes counts, by member, the recent gossip probes that only TCP has answered.
func (s *Store) FailedUDPProbes() map[string]int { return s.directory.LAN.FailedUDPProbes() }

const checkServers = "check with `berth members` that most servers run, with `berth doctor` that they have a vote, " +
	"and that this agent and all servers reach each server's port (ports.server)"

func (s *server) whyNoLeader() string {
	if !s.started.Load() {
		return berth.ErrNoLeader.Error() + ": this server is still reading its raft log"
	}
	if s.forks.Problem().Kind == problems.KindFork {
		return berth.ErrNoLeader.Error() + ": a recovery has left this server out, and `berth doctor` has the ways back. " +
			"But if a peers.json elsewhere lists this server, write the same file here and restart"
	}
	return berth.ErrNoLeader.Error() + ": " + cmp.Or(whyUnwritable(s.directory.LAN.Members()), s.formation.WhyStuck(),
		checkServers+". "+problems.SilentServers+" here. But if the cluster was already recovered on "+
			"another host, run `berth init -join TOKEN -server` with a token from there")
}

func (c *client) whyNoLeader() string {
	switch {
	case c.roster.RefusingServer() != "": // the roster's findings have the remedy
		return berth.ErrNoServers.Error()
	case len(c.directory.AliveServers()) == 0:
		return berth.ErrNoServers.Error() + ": check retry_join, and that the servers run. " + problems.SilentServers +
			" on one host, and on the others the line that it prints, `berth init -join TOKEN`"
	}
	return berth.ErrNoLeader.Error() + ": " + cmp.Or(whyUnwritable(c.directory.LAN.Members()),
		checkServers+". "+problems.SilentServers)
}
