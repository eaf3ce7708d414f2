package store

import (
	"context"
	"slices"

	"berth"
	"berth/internal/join/enroll"
	"berth/store/internal/enrollment"
	"berth/store/internal/joiner"
)

// Enrollment is a store's part in `berth init`: it lets hosts with a join token in, describes
// this agent, and gets the token of root's commands.
type Enrollment struct{ store *Store }

// NewEnrollment opens the server port of s to hosts with a join token. Call it before Run.
// domain is the DNS domain that they are told.
func NewEnrollment(s *Store, domain string) *Enrollment {
	s.admitGuests(domain)
	return &Enrollment{s}
}

func (s operations) admitGuests(domain string) {
	enrollment.Listen(enrollment.Config{
		Logger: s.log, Self: s.self, Directory: s.directory, RPC: s.rpc, Credentials: s.credentials,
		Store: stateAdapter{s.router}, Router: routeAdapter{s.router}, Roster: s.rosterServer, Forks: s.forks,
		UserData: s.cfg.userData(), Domain: domain, Absent: s.absent, NeedsVote: s.quorumRule().Needs,
		WANSeeds: slices.DeleteFunc(slices.Clone(s.cfg.Join.WAN), joiner.IsCommand),
	})
}

// Status describes this agent. The caller fills in RootCLI.
func (e *Enrollment) Status() enroll.Status {
	s := e.store
	out := enrollment.Status(s.self, s.directory, s.credentials, s.state().Read())
	out.HasLeader, out.ACLMode = s.leader() != "", s.ACLMode()
	s.describe(&out)
	return out
}

func (s operations) describe(out *enroll.Status) {
	s.describeRaft(out)
	s.describeFederation(out)
	out.Forked = s.forks.Problem().Kind != ""
}

// describeRaft adds what raft and the state say.
func (s *server) describeRaft(out *enroll.Status) {
	if out.Starting = !s.started.Load(); out.Starting {
		return
	}
	applied := s.ready.Load() // a lone server knows its whole log once it leads
	peers, _ := s.raft.Servers()
	left := len(peers) > 0
	for _, p := range peers {
		if p.ID == s.self.ID {
			left, out.Voter, out.Peers = false, p.Voter, len(peers)-1
		}
	}
	if !left && out.Peers == 0 { // else the other servers have the data
		out.Starting = out.Voter && !applied
		out.UserData = s.cfg.userData().Kinds(s.state().Whole())
	}
}

// CLIToken returns the secret of the token for root's commands on this host. That is known,
// unless the cluster says that it is not valid: then the token is fetched, or made.
func (e *Enrollment) CLIToken(ctx context.Context, known string) (secret string, err error) {
	return e.store.hostToken.Token(ctx, known)
}

// WANToken returns the secret for root's requests to other datacenters, given that of CLIToken. While there is no
// such token it returns local, with wait only after a moment.
func (e *Enrollment) WANToken(ctx context.Context, local string, wait bool) string {
	return e.store.hostToken.WANToken(ctx, local, wait)
}

// EndCLIToken revokes this host's token, as the host leaves for good.
func (e *Enrollment) EndCLIToken(ctx context.Context) error {
	return e.store.hostToken.End(ctx)
}

// describeFederation adds what this server knows of other datacenters.
func (s *server) describeFederation(out *enroll.Status) {
	for name, dc := range s.directory.Federation() {
		if name != s.cfg.Datacenter {
			out.Datacenters = append(out.Datacenters, name)
			out.Federated = append(out.Federated, dc.Alive().Clusters()...)
		}
	}
	slices.Sort(out.Datacenters)
	switch {
	case s.self.InPrimary(), out.ACLMode == berth.ACLOff:
		out.Replicated = true
	case s.leads():
		out.Replicated = !s.duties.Replication().LastSuccess.IsZero()
	default:
		out.Replicated = s.state().Read().ACLSettings().Source == s.cfg.ACL.Primary
	}
}
