package decommission

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/join/hostcert"
	"berth/internal/join/removal"
	"berth/internal/testkit/testutil"
	"berth/store/command"
	"berth/store/consensus"
	"berth/store/internal/featuretest"
	"berth/store/internal/quorum"
	"berth/store/internal/roster"
)

// server stands in for the other features, and records what a removal changes through them.
type server struct {
	Roster
	peers     []berth.Server
	changes   []string
	rotateErr error
}

func (s *server) record(change string) error {
	s.changes = append(s.changes, change)
	return nil
}

func (s *server) Loss(string) string               { return "" }
func (s *server) ReplaceAll(context.Context) error { return s.record("all tokens") }
func (s *server) RotateKeys(context.Context) error { return errors.Join(s.rotateErr, s.record("keys")) }

func (s *server) Revoke(_ context.Context, nodes ...string) error {
	return s.record("token " + strings.Join(nodes, " "))
}

func (s *server) Peers() (all []consensus.Server) {
	for _, p := range s.peers {
		all = append(all, consensus.Server{ID: p.ID, Voter: true})
	}
	return all
}

func (s *server) CheckRemoval(ctx context.Context, ids ...string) error {
	peer := func(id string) berth.Server {
		return s.peers[slices.IndexFunc(s.peers, func(p berth.Server) bool { return p.ID == id })]
	}
	return quorum.Rule{
		Peers: s.Peers, Name: func(id string) string { return peer(id).Node },
		CanVote: func(_ context.Context, p consensus.Server) bool { return peer(p.ID).LastIndex > 0 },
	}.Check(ctx, ids...)
}

func (s *server) RemoveServer(_ context.Context, id string) error {
	s.peers = slices.DeleteFunc(s.peers, func(p berth.Server) bool { return p.ID == id })
	return s.record("vote")
}

func (s *server) Edit(_ context.Context, e roster.Edit) error {
	if e.Revoke == nil {
		return nil
	}
	return s.record("certificate " + e.Revoke.Node)
}

// withDeadHosts runs a test at n0. Of the servers n0 to n2, the last is dead, and so are the clients n3 and n4.
func withDeadHosts(t *testing.T, test func(*testing.T, Config, *server)) {
	featuretest.Run(t, featuretest.Options{Servers: 3, Clients: 2, Certified: true}, func(t *testing.T, agents []*featuretest.Agent) {
		a, s := agents[0], new(server)
		for i, index := range []uint64{9, 9, 0} {
			s.peers = append(s.peers, berth.Server{ID: agents[i].Self.ID, Node: agents[i].Self.NodeName, Voter: true, LastIndex: index})
		}
		for _, dead := range agents[2:] {
			a.Store.Register(t, dead, berth.StatusCritical, "on-"+dead.Self.NodeName)
			dead.PowerOff()
		}
		_, err := a.Store.Propose(t.Context(), &command.ACL{Mode: berth.ACLDeny})
		testutil.NoError(t, err)
		time.Sleep(2 * time.Minute)
		test(t, Config{
			Logger: a.Logger, Self: a.Self, Directory: a.Directory, RPC: a.RPC, Credentials: a.Credentials,
			Store: a.Store, Raft: s, Roster: s, HostTokens: s, Forks: s,
		}, s)
	})
}

func TestPlan_RefusesWithTheRemedy(t *testing.T) {
	withDeadHosts(t, func(t *testing.T, cfg Config, _ *server) {
		for node, want := range map[string]string{
			"n1": "first start or remove n2", "n33": "did you mean n3?", "*": "this host's datacenter",
		} {
			_, err := Plan(t.Context(), cfg, "", node)
			featuretest.Fails(t, err, want)
		}
		_, err := PlanClients(t.Context(), cfg, "", removal.Clients{Nodes: []string{"n3", "n2"}})
		featuretest.Fails(t, err, "remove it alone, with `berth remove n2`")
	})
}

func TestRun_CutsAServerOffBeforeItMakesNewSecrets(t *testing.T) {
	withDeadHosts(t, func(t *testing.T, cfg Config, s *server) {
		r, err := Plan(t.Context(), cfg, "", "N2")
		testutil.NoError(t, err)
		testutil.Equal(t, r.LastInstances, []string{"on-n2"})
		testutil.Equal(t, s.changes, []string(nil))

		_, err = r.Run(t.Context())
		testutil.NoError(t, err)
		testutil.Equal(t, s.changes, []string{"vote", "certificate n2", "vote", "keys", "token n2", "all tokens"})
		testutil.Equal(t, len(cfg.Directory.Servers()), 2)
		testutil.Equal(t, cfg.Store.State().Read().NodeNamed("n2") == nil, true)
	})
}

func TestRun_NamesTheCommandThatFinishesAFailedRemoval(t *testing.T) {
	withDeadHosts(t, func(t *testing.T, cfg Config, s *server) {
		r, err := PlanClients(t.Context(), cfg, "", removal.Clients{Nodes: []string{"n4", "n3"}})
		testutil.NoError(t, err)
		s.rotateErr = berth.ErrNoLeader
		_, err = r.Run(t.Context())
		featuretest.Fails(t, err, "run again: berth remove n3 n4")
		testutil.Equal(t, len(cfg.Directory.Members(false)), 5) // so that the second removal finds them
	})
}

func TestPlan_TellsAClientFromTheRemovedServerOfItsName(t *testing.T) {
	withDeadHosts(t, func(t *testing.T, cfg Config, _ *server) {
		edit := func(change func(*hostcert.Roster) error) {
			r, err := cfg.Credentials.Roster().Edit(change)
			testutil.NoError(t, err)
			_, err = cfg.Credentials.Take(hostcert.Grant{Roster: r})
			testutil.NoError(t, err)
		}
		join := func(server bool) {
			edit(func(r *hostcert.Roster) error {
				id := hostcert.Identity{Node: "reused", Datacenter: "dc1", Server: server}
				return r.List(hostcert.Host{Identity: id, Key: hostcert.NewKey().Public()}, false)
			})
		}
		revoke := func(node string) {
			edit(func(r *hostcert.Roster) error {
				r.Revoke("dc1", node)
				r.MarkRemoving(hostcert.Identity{Node: node, Datacenter: "dc1"})
				return nil
			})
		}
		rotate := func() { edit(func(r *hostcert.Roster) error { return r.Rotate(r.GossipKeys[0]) }) }
		asServer := func() bool {
			r, err := Plan(t.Context(), cfg, "", "reused")
			testutil.NoError(t, err)
			return r.Server
		}

		join(true)
		revoke("reused")
		testutil.Equal(t, asServer(), true)
		rotate()
		testutil.Equal(t, asServer(), true) // root's tokens may still have to be replaced

		join(false)
		testutil.Equal(t, asServer(), false)
		revoke("reused")
		testutil.Equal(t, asServer(), false)
		revoke("n3")
		unfinished := Unfinished(cfg.Self, cfg.Credentials)
		testutil.Equal(t, len(unfinished), 1)
		testutil.Equal(t, unfinished[0].Remedy, "Run `berth remove reused n3` on a server of dc1.")
		rotate()

		join(true)
		revoke("reused")
		join(false)
		testutil.Equal(t, asServer(), true) // the server's removal has stopped, and this one finishes it
	})
}
