package store

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/join/enroll"
	"berth/internal/join/hostcert"
	"berth/internal/join/removal"
	"berth/internal/problems"
	"berth/store/consensus"
	"berth/store/internal/decommission"
	"berth/store/internal/lag"
	"berth/store/leader"
	"berth/store/member"
)

// operator is what the operator of a cluster does at a server. The API forwards such requests to a server before they
// run; so a client only answers berth.ErrNotLeader.
type operator interface {
	Leave(ctx context.Context) error // clients can, too
	Peers() []string                 // clients can, too

	RaftConfiguration(ctx context.Context) ([]berth.Server, uint64, error)
	RaftRemovePeer(ctx context.Context, id, address string) error
	TransferLeader(ctx context.Context, id string) error
	AutopilotConfig() (berth.AutopilotConfig, error)
	AutopilotHealth() (berth.AutopilotHealth, error)
	ACLReplication() berth.ACLReplication
	AcceptDatacenter(ctx context.Context, name string) (clusterID string, err error)
	LostByAccepting(ctx context.Context, datacenter string) ([]string, error)
	LeaderFindings() []problems.Finding
	RaftVerify(ctx context.Context) (berth.Verification, error)
	SnapshotSave(ctx context.Context, w io.Writer) error
	SnapshotRestore(ctx context.Context, r io.Reader) error

	raftServers(progress map[string]consensus.Progress) ([]berth.Server, uint64)
	saveSnapshot(w io.Writer, sequence int64) error
	findingsFor(node string) []problems.Finding
	forkFindings() []problems.Finding
	onlyVoter() bool // raft has members, and no other one votes
	leadsAlone() bool
	checkLeave(ctx context.Context) error
	admitGuests(domain string)
	describe(*enroll.Status) // adds what only a server knows
	removalConfig(node string) (*decommission.Config, error)
	rotateKeys(ctx context.Context) error
	enableCertificates(ctx context.Context) (hostcert.Status, error)
}

// operations are those of a server.
type operations struct{ *server }

// members are those of raft, as this server knows them.
func (s operations) members() []consensus.Server {
	all, _ := s.raft.Servers()
	return all
}

// Peers lists the server ports of all raft members.
func (s operations) Peers() []string {
	out := []string{}
	for _, x := range s.members() {
		out = append(out, x.Addr)
	}
	return out
}

// Leave takes this agent out of the cluster for good: it hands over leadership and waits to be removed from raft. It
// blocks until the news has spread; Run goes on. If the quorum needs this server's vote, it refuses and stays a member.
func (s operations) Leave(ctx context.Context) error {
	if err := s.checkLeave(ctx); err != nil {
		return fmt.Errorf("this server keeps its vote, and must run for a quorum: %w", err)
	}
	s.log.Info("leaving the cluster")
	if s.directory.Leaving.Swap(true) && !s.directory.KnowsOtherServer() { // it is out already, and would wait for a leader in vain
		return s.directory.Leave()
	}
	kept := s.leaveRaft(ctx)
	if err := s.directory.Leave(); err != nil || kept == nil {
		return err
	}
	s.log.Warn("this server could not be removed from raft before leaving", "err", kept)
	s.awaitRemoval(ctx)                                    // the leader also removes it when gossip reports the leave
	if s.formation.Votes(s.self.ID) && s.cfg.SetUpByInit { // other hosts do not stay out, and their scripts expect success
		return fmt.Errorf("%w, because no leader has removed it: start its agent again if the quorum needs it, "+
			"and then run on another server: %s", removal.ErrVoteRemains, decommission.Command("", s.cfg.NodeName))
	}
	return nil
}

func (s operations) checkLeave(ctx context.Context) error {
	if s.directory.Leaving.Load() { // it is out already, or on its way
		return nil
	}
	return s.quorumRule().CheckLeave(ctx, s.self.ID)
}

// leaveRaft has the leader remove this server from raft. That must be done before this server goes: the other one of two
// servers could not do it alone any more.
func (s operations) leaveRaft(ctx context.Context) error {
	if s.raft.Alone() || len(s.members()) < 2 {
		return nil
	}
	return s.removeFromRaft(ctx, s.self.ID)
}

// removeFromRaft has the leader remove a server.
func (r *router) removeFromRaft(ctx context.Context, id string) error {
	return r.withServer(ctx, true, func(ctx context.Context, to peer) error { return to.removeServer(ctx, id) })
}

// awaitRemoval waits until the leader has removed this server from raft, so that the remaining
// ones do not count it for their quorum; 5 s at most.
func (s operations) awaitRemoval(ctx context.Context) {
	if len(s.members()) <= 1 {
		return
	}
	for deadline := time.Now().Add(5 * time.Second); time.Now().Before(deadline); {
		if !slices.ContainsFunc(s.members(), func(x consensus.Server) bool { return x.ID == s.self.ID }) {
			return
		}
		if backoff.Sleep(ctx, 50*time.Millisecond) != nil {
			return
		}
	}
	s.log.Warn("this server is still a raft member: the leader did not remove it in time")
}

// AutopilotConfig is the stored configuration.
func (s operations) AutopilotConfig() (berth.AutopilotConfig, error) {
	return leader.AutopilotConfig(s.state()), nil
}

// AutopilotHealth is what the leader thinks of the servers.
func (s operations) AutopilotHealth() (berth.AutopilotHealth, error) {
	h, err := s.duties.Health()
	if err != nil {
		return h, err
	}
	return s.withProblems(h), nil
}

// ACLReplication says how far the shared objects of access control were copied from the primary datacenter. The leader knows.
func (s operations) ACLReplication() berth.ACLReplication { return s.duties.Replication() }

// RaftConfiguration lists raft's members and the index of the configuration.
func (s operations) RaftConfiguration(ctx context.Context) ([]berth.Server, uint64, error) {
	servers, index := s.raftServers(s.progress(ctx))
	return servers, index, nil
}

// RaftServers is RaftConfiguration without LastIndex, and so asks nobody. A client has none.
func RaftServers(s *Store) []berth.Server {
	servers, _ := s.raftServers(nil)
	return servers
}

func (s operations) raftServers(progress map[string]consensus.Progress) (out []berth.Server, index uint64) {
	all, index := s.raft.Servers()
	leader, names := s.leader(), s.serverNames()
	for _, x := range all {
		out = append(out, berth.Server{
			ID: x.ID, Node: cmp.Or(names[x.ID], "(unknown)"), Address: x.Addr, Leader: x.Addr == leader,
			ProtocolVersion: "3", Voter: x.Voter, LastIndex: progress[x.ID].LastIndex,
		})
	}
	return out, index
}

// RaftRemovePeer removes a server from raft by ID or by address, on the leader.
func (s operations) RaftRemovePeer(_ context.Context, id, address string) error {
	if !s.leads() {
		return berth.ErrNotLeader
	}
	for _, x := range s.members() {
		if (id != "" && x.ID == id) || (id == "" && x.Addr == address) {
			if err := s.raft.RemoveServer(x.ID); err != nil {
				return fmt.Errorf("remove server from raft: %w", err)
			}
			s.log.Warn("server removed from raft by an operator", "id", x.ID, "addr", x.Addr)
			return nil
		}
	}
	if id != "" {
		return berth.Rejected(fmt.Sprintf("id %q was not found in the Raft configuration", id))
	}
	return berth.Rejected(fmt.Sprintf("address %q was not found in the Raft configuration", address))
}

// TransferLeader hands leadership to the server with the ID, or to the one that is furthest
// ahead when id is "". It runs on the leader.
func (s operations) TransferLeader(_ context.Context, id string) error {
	if !s.leads() {
		return berth.ErrNotLeader
	}
	if id == "" {
		if s.raft.Alone() {
			return berth.Rejected("cannot find peer: there is no other server to lead")
		}
		return s.raft.HandOver(consensus.Server{})
	}
	for _, x := range s.members() {
		if x.ID == id {
			return s.raft.HandOver(x)
		}
	}
	return berth.Rejected(fmt.Sprintf("id %q was not found in the Raft configuration", id))
}

// statusTimeout is how long a server may take to say how far its log goes.
const statusTimeout = 2 * time.Second

// progress asks the living servers how far their logs go, all at once, for 2 s at most; those that
// do not answer are missing.
func (s *server) progress(ctx context.Context) map[string]consensus.Progress {
	var mu sync.Mutex
	var wg sync.WaitGroup
	out := map[string]consensus.Progress{s.self.ID: s.raft.Progress()}
	for _, srv := range s.directory.OtherServers() {
		wg.Go(func() {
			status, err := lag.Ask(ctx, s.rpc, srv.Addr, statusTimeout)
			if err != nil {
				return
			}
			mu.Lock()
			out[srv.ID] = status.Progress
			mu.Unlock()
		})
	}
	wg.Wait()
	return out
}

// canVote asks a peer of raft, even one outside gossip, whether it has this cluster's log and can write to it.
func (s *server) canVote(ctx context.Context, p consensus.Server) bool {
	if p.ID == s.self.ID {
		return !s.raft.Unwritable()
	}
	elsewhere := slices.ContainsFunc(s.directory.OtherServers(), func(srv member.Server) bool {
		return srv.ID == p.ID && srv.Cluster != "" && !s.directory.Home.Includes(srv)
	})
	status, err := lag.Ask(ctx, s.rpc, cmp.Or(s.directory.AddressOf(p.ID), p.Addr), statusTimeout)
	return err == nil && !elsewhere && status.LastIndex > 0 && !status.Unwritable
}

// RaftVerify compares the states of all servers at one index. It runs on the leader.
func (s operations) RaftVerify(ctx context.Context) (berth.Verification, error) {
	if !s.leads() {
		return berth.Verification{}, berth.ErrNotLeader
	}
	return s.verifier.Verify(ctx)
}
