package store_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
)

// Gossip shows a server alive for a moment after it was removed from raft. If it was added
// and promoted again, the other server would have no quorum.
func TestCluster_DepartingServerIsNotAddedAgain(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 2})
		lead := c.WaitLeader(10 * time.Second)
		c.WaitVoters(2, 15*time.Second)
		other := 1 - lead
		client := http.Client{Transport: &http.Transport{Protocols: new(http.Protocols), DialContext: testcluster.Dial}}
		client.Transport.(*http.Transport).Protocols.SetUnencryptedHTTP2(true)
		resp, err := client.Post("http://"+c.Nodes[lead].Addr()+"/internal/store/leave?id="+c.Nodes[other].ID(), "", nil)
		testutil.NoError(t, err)
		testutil.NoError(t, resp.Body.Close())
		testutil.Equal(t, resp.StatusCode, http.StatusOK)
		client.CloseIdleConnections()
		for range 10 { // each has the leader look at all members
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			testutil.NoError(t, c.Nodes[lead].Deregister(ctx, &berth.Deregistration{Node: c.Nodes[other].LocalMember().Name}))
			cancel()
			time.Sleep(50 * time.Millisecond)
			if n := len(c.Nodes[lead].Peers()); n != 1 {
				t.Fatalf("raft has %d servers while one is leaving", n)
			}
		}
		c.WaitVoters(2, 35*time.Second) // it stayed after all: 10 s each to go, to prove stable, and for autopilot's turn
	})
}

// The host is cut off too briefly to fail, but for as long as the news of its leave is repeated.
func TestForceLeave_HostThatMissedItStaysAMember(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1})
		server, host := c.Nodes[0], c.Nodes[1]
		await := func(limit time.Duration, want berth.MemberStatus) {
			t.Helper()
			testutil.Eventually(t, limit, 100*time.Millisecond, func() error {
				all := server.Members(false)
				if !slices.ContainsFunc(all, func(m berth.Member) bool { return m.Name == host.Name && m.Status == want }) {
					return fmt.Errorf("%s is not %v in %v", host.Name, want, all)
				}
				return nil
			})
		}
		await(10*time.Second, berth.MemberAlive)
		time.Sleep(2 * time.Minute) // an agent repeats its joins after its start
		c.Partition(0, 1)
		testutil.NoError(t, server.ForceLeave(host.Name, false, false))
		c.Heal()
		await(0, berth.MemberLeaving)
		await(31*time.Second, berth.MemberAlive)
	})
}

// A restored catalog has hosts that the gossip of the new cluster has never seen.
func TestForceLeave_HostThatOnlyTheCatalogKnows(t *testing.T) {
	t.Parallel()
	s, _ := run(t, serverConfig(t, t.TempDir()))
	waitLeader(t, s)
	for node, check := range map[string]*berth.Check{
		"lost":     {CheckID: berth.NodeHealthCheckID, Status: berth.StatusCritical},
		"awaited":  {CheckID: berth.NodeHealthCheckID, Status: berth.StatusPassing},
		"external": {CheckID: "ping", Status: berth.StatusCritical},
	} {
		check.Node, check.Name = node, check.CheckID
		testutil.NoError(t, s.Register(t.Context(), &berth.Registration{Node: node, Address: "192.0.2.1", Check: check}))
		err := s.ForceLeave(node, false, false)
		testutil.Equal(t, err == nil, node == "lost")
		nodes, _, err := s.Nodes(t.Context(), berth.QueryOptions{})
		testutil.NoError(t, err)
		testutil.Equal(t, slices.ContainsFunc(nodes, func(n *berth.Node) bool { return n.Name == node }), node != "lost")
	}
}

// The package starts a server in dc1, before its operator has chosen a datacenter.
func TestCatalog_FollowsAServersNewDatacenter(t *testing.T) {
	t.Parallel()
	cfg := serverConfig(t, t.TempDir())
	cfg.Net.ServerPort, cfg.Net.LANPort = testutil.FreePort(t), testutil.FreePort(t) // nothing else changes
	for _, dc := range []string{"dc1", "ams"} {
		cfg.Datacenter = dc
		s, stop := run(t, cfg)
		waitLeader(t, s)
		testutil.Eventually(t, 20*time.Second, 10*time.Millisecond, func() error {
			nodes, _, err := s.Nodes(t.Context(), berth.QueryOptions{})
			if err != nil || len(nodes) != 1 || nodes[0].Datacenter != dc {
				return fmt.Errorf("want one node in %s: %v, %v", dc, nodes, err)
			}
			return nil
		})
		stop()
	}
}
