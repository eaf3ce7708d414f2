package store

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"berth"
	"berth/internal/join/clusterid"
	"berth/internal/text/plain"
	"berth/store/consensus"
	"berth/store/internal/lineage"
	"berth/store/member"
)

// whyStuck says why this server will not get a leader by waiting, with the remedy; "" if it may.
func (s *server) whyStuck() string {
	if !s.started.Load() {
		return ""
	}
	others := s.otherServers()
	var recovered, withData []string
	for _, srv := range others {
		if clusterid.Supersedes(srv.Cluster, s.raft.ClusterID()) {
			recovered = append(recovered, srv.Name)
		}
		if srv.Cluster != "" {
			withData = append(withData, srv.Name)
		}
	}
	switch {
	case len(recovered) > 0:
		return lineage.LeftOut(recovered, []string{s.cfg.NodeName}).String() +
			". But if that peers.json lists this server, write the same file here and restart"
	case s.raft.Empty() && len(withData) > 0:
		return fmt.Sprintf("this server is empty, and waits for a leader to add it. If too few servers are left for one, "+
			"`berth health` on %s names the command that recovers the cluster with peers.json", slices.Min(withData))
	case s.first.awaitsInit():
		return "this server has lost its data, and waits for its cluster. If other servers are left, start them. If " +
			"they run, as after a key rotation, run `berth init -join TOKEN -server` here, with a token from " +
			"`berth join-token create` there. If it was the only one, `berth init` starts an empty cluster, into " +
			"which you can restore a backup"
	case s.raft.Refilling():
		return "this server's raft files were set aside, and it waits for a leader to refill it: " +
			`start the other servers. If they are corrupt too, see "A file is corrupt" in docs/recovery.md`
	}
	return s.lostQuorum(others)
}

// lostQuorum names the recovery if so many voters have come back without this cluster's data that the
// rest is no quorum. Voters that are only down may return, and a recovery would then fork the history.
func (s *server) lostQuorum(alive []member.Server) string {
	own := s.raft.ClusterID()
	peers, _ := s.raft.Servers()
	voters := slices.DeleteFunc(peers, func(p consensus.Server) bool { return !p.Voter })
	survivors := []peerEntry{{s.id, s.addr}}
	var lost []string
	for _, srv := range alive {
		if srv.Cluster == own && s.votes(srv.ID) {
			survivors = append(survivors, peerEntry{srv.ID, srv.Addr})
		} else if srv.Cluster != own && s.replacesVoter(srv, voters) {
			lost = append(lost, srv.Name)
		}
	}
	uncertified := s.uncertifiedVoters(alive)
	lost = append(lost, uncertified...)
	if own == "" || s.dir.path == "" || len(lost) == 0 || len(voters)-len(lost) > len(voters)/2 {
		return ""
	}
	slices.Sort(lost)
	slices.SortFunc(survivors, func(a, b peerEntry) int { return strings.Compare(a.ID, b.ID) })
	list, _ := json.Marshal(survivors) // strings
	where := "here"
	if len(survivors) > 1 {
		where = "on each server in this list"
	}
	why := "the cluster's data is gone from " + strings.Join(lost, ", ") + ", or another peers.json was used there, " +
		"and the other servers are no quorum. To go on with their data"
	if len(uncertified) > 0 { // the handshake does not show what has become of the data
		why = fmt.Sprintf("an agent responds without this cluster's certificate at the address of %s, as after a "+
			"wipe, and the other servers are no quorum. `berth init -join TOKEN -server` there needs a leader first. "+
			"Only if the data of %s is gone for good, and the cluster was not recovered or restored elsewhere",
			strings.Join(uncertified, ", "), strings.Join(lost, ", "))
	}
	return fmt.Sprintf("%s, run %s: echo %s >%s && systemctl restart berth",
		why, where, plain.Shell(string(list)), plain.Shell(s.dir.join("raft", "peers.json")))
}

// uncertifiedVoters names the voters at whose address an agent responds without a certificate of this cluster.
// That is all that shows of a wiped server, which cannot enter gossip.
func (s *server) uncertifiedVoters(alive []member.Server) (names []string) {
	t := s.certs.trust.Load()
	if t == nil {
		return nil
	}
	for _, h := range t.Servers() {
		inGossip := slices.ContainsFunc(alive, func(srv member.Server) bool {
			return srv.ID == h.NodeID || srv.Addr == h.Addr || srv.Name == h.Node
		})
		if _, refused := s.certs.mismatches.Load(h.Addr); refused && !inGossip && s.votes(h.NodeID) {
			names = append(names, h.Node)
		}
	}
	slices.Sort(names)
	return names
}

// peerEntry is an entry of peers.json.
type peerEntry struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

// replacesVoter reports whether a server has the ID, the address or the name of a voter.
func (s *server) replacesVoter(srv member.Server, voters []consensus.Server) bool {
	_, namesake := s.state().Read().Node(nil, srv.Name)
	return slices.ContainsFunc(voters, func(v consensus.Server) bool {
		return v.ID == srv.ID || v.Addr == srv.Addr || namesake != nil && namesake.ID == v.ID
	})
}

func (s *Store) whyNoLeader() string {
	why := "check with `berth members` that most servers run, " +
		"and that this agent and all servers reach each server's port (ports.server)"
	if srv, ok := s.role.(*server); ok {
		why += `. Only if their data is gone for good, see "Most servers are lost" in docs/recovery.md`
		if stuck := srv.whyStuck(); stuck != "" {
			why = stuck
		}
	} else if s.refusingServer() != "" { // certFindings has the remedy
		return berth.ErrNoServers.Error()
	} else if len(s.aliveServers()) == 0 {
		return berth.ErrNoServers.Error() + ": check retry_join, and that the servers run"
	}
	return berth.ErrNoLeader.Error() + ": " + why
}
