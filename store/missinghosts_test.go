package store_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/join/hostcert"
	"berth/internal/problems"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/gossip"
)

// kindsAt lists what a server has found, about itself and as a leader.
func kindsAt(n *testcluster.Node) string {
	var kinds []string
	for _, f := range slices.Concat(n.Findings(), n.LeaderFindings()) {
		kinds = append(kinds, string(f.Kind))
	}
	return strings.Join(kinds, " ")
}

func staysQuiet(t *testing.T, n *testcluster.Node, d time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		if kinds := strings.ReplaceAll(kindsAt(n), string(problems.KindStaleReplica), ""); kinds != "" {
			t.Fatalf("%s has found: %s", n.Name, kinds)
		}
	}
}

func TestMissingHosts_NamesWhoIsNotBack(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 1, Clients: 3})[0]
		server := c.Nodes[0]
		leaveForGood(t, c, 1)
		shutDown(t, c, 2)
		staysQuiet(t, server, 4*time.Minute) // as for a reboot
		time.Sleep(2 * time.Minute)
		testutil.Equal(t, kindsAt(server), "host-missing")

		c.PowerOff(3)
		c.Restart(0)
		staysQuiet(t, server, 20*time.Second)
		time.Sleep(time.Hour)
		testutil.Equal(t, kindsAt(server), "host-missing host-missing")
		_, listed := server.View().Node("n3")
		testutil.Equal(t, listed, true) // as failed

		for _, name := range []string{"n2", "n3"} {
			testutil.Equal(t, strings.Contains(fmt.Sprint(server.LeaderFindings()), "`berth remove "+name+"`"), true)
			_, err := store.NewRemover(server.Store).Remove(t.Context(), "", name)
			testutil.NoError(t, err)
		}
		staysQuiet(t, server, time.Minute)
	})
}

func TestDatacenter_ThatIsDownStaysKnownUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		all := located(t, testcluster.Options{Servers: 1, Clients: 1}, testcluster.Options{Servers: 2, Clients: 1})
		server, far := all[0].Nodes[0], all[1].Nodes[0]
		_, err := store.NewRemover(server.Store).Plan(t.Context(), "dc2", "*")
		refusedWith(t, err, "dc2 is alive, with n0, n1")
		_, err = store.NewRemover(far.Store).Plan(t.Context(), "dc1", "*")
		refusedWith(t, err, "berth recover")
		_, err = store.NewRemover(server.Store).Plan(t.Context(), "dc3", "*")
		refusedWith(t, err, "no datacenter dc3")
		for i := range all[1].Nodes {
			all[1].PowerOff(i)
		}
		all[0].Restart(0)
		time.Sleep(time.Minute)
		for _, n := range all[0].Nodes {
			testutil.Equal(t, n.Datacenters(), []string{"dc1", "dc2"})
		}
		w := httptest.NewRecorder()
		server.Forward(w, httptest.NewRequest(http.MethodGet, "/v1/catalog/nodes", nil), berth.Route{Datacenter: "dc2", Stale: true})
		testutil.Equal(t, strings.TrimSpace(w.Body.String()), berth.ErrRemoteUnreachable.Error()) // DNS makes it SERVFAIL
		testutil.Equal(t, kindsAt(server), "")

		key := gossipKeyOf(server)
		done, err := store.NewRemover(server.Store).Remove(t.Context(), "dc2", "*")
		testutil.NoError(t, err)
		testutil.Equal(t, done.Datacenter, "dc2")
		testutil.Equal(t, server.Datacenters(), []string{"dc1"})
		testutil.Equal(t, len(server.HostTrust().Roster.Hosts), 2)
		testutil.Equal(t, gossipKeyOf(server) != key, true)
		staysQuiet(t, server, time.Minute)
	})
}

func TestDatacenter_IsRemovedFromGossipToo(t *testing.T) {
	for name, start := range map[string]func(*testing.T, ...testcluster.Options) []*testcluster.Cluster{
		"with certificates": located, "without": keyed,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testcluster.Simulate(t, func(t *testing.T) {
				all := start(t, testcluster.Options{Servers: 1}, testcluster.Options{Servers: 2})
				all[1].PowerOff(0)
				all[1].PowerOff(1)
				time.Sleep(3 * time.Minute)
				server := all[0].Nodes[0]
				_, err := store.NewRemover(server.Store).Remove(t.Context(), "dc2", "*")
				testutil.NoError(t, err)
				testutil.Equal(t, server.Datacenters(), []string{"dc1"})
				testutil.Equal(t, len(server.Members(true)), 1)
			})
		})
	}
}

func TestDatacenter_WhoseLastServerHasLeftStaysForgotten(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		all := located(t, testcluster.Options{Servers: 1}, testcluster.Options{Servers: 1})
		leaveForGood(t, all[1], 0)
		time.Sleep(10 * time.Second)
		all[0].Restart(0)
		time.Sleep(time.Minute)
		testutil.Equal(t, all[0].Nodes[0].Datacenters(), []string{"dc1"})
		all[1].Start(0)
		settles(t, func() error { return holds(len(all[0].Nodes[0].Datacenters()) == 2, "dc2") })
	})
}

func TestRollback_OfOneServerAcrossANewAuthorityHeals(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 4, Clients: 1})[0]
		old := testcluster.Of(t).CopyDir(c.Config(1).DataDir)
		c.PowerOff(3)
		time.Sleep(time.Minute)
		_, err := store.NewRemover(c.Nodes[0].Store).Remove(t.Context(), "", "n3")
		testutil.NoError(t, err)
		c.Stop(1)
		c.Config(1).DataDir = old
		c.Start(1)
		seesAlive(t, c.Nodes[1], 4)
		testutil.Equal(t, gossipKeyOf(c.Nodes[1]), gossipKeyOf(c.Nodes[0]))
		c.WaitVoters(3, time.Minute)
		staysQuiet(t, c.Nodes[1], time.Minute)
	})
}

// No other server could send it the roster.
func TestRollback_OfTheCredentialsIsRepairedFromTheLog(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		all := located(t, testcluster.Options{Servers: 1}, testcluster.Options{Servers: 1, Clients: 1})
		c := all[1]
		file := datadir.Credentials.In(c.Config(0).DataDir).Path
		old, err := os.ReadFile(file)
		testutil.NoError(t, err)
		testutil.NoError(t, store.NewCertificates(c.Nodes[0].Store).Rotate(t.Context()))
		time.Sleep(time.Second)
		all[0].Stop(0)
		c.Stop(0)
		testutil.NoError(t, os.WriteFile(file, old, 0o600))
		c.Start(0)
		seesAlive(t, c.Nodes[0], 2)
	})
}

func TestRollback_OfTheOnlyServerIsUnhealthyUntilARotation(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 1, Clients: 1})[0]
		server, old := c.Nodes[0], testcluster.Of(t).CopyDir(c.Config(0).DataDir)
		testutil.NoError(t, store.NewCertificates(server.Store).Rotate(t.Context()))
		time.Sleep(time.Second)
		c.Stop(0)
		c.Config(0).DataDir = old
		c.Start(0)
		for _, wait := range []time.Duration{10 * time.Second, time.Hour} {
			time.Sleep(wait)
			testutil.Equal(t, strings.Contains(fmt.Sprint(server.Problems()), "berth keyring -rotate"), true)
		}
		testutil.NoError(t, store.NewCertificates(server.Store).Rotate(t.Context()))
		writesTo(t, c.Nodes[1], server)
		testutil.Equal(t, kindsAt(server), "")
	})
}

func TestMissingHosts_AServerInRaftButNotInGossipIsUnhealthy(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		// Of two servers, autopilot removes none.
		c := located(t, testcluster.Options{Servers: 2})[0]
		c.Stop(1)
		c.Config(1).Net.AllowedLAN = []netip.Prefix{netip.MustParsePrefix(c.Nodes[1].IP + "/32")}
		c.Start(1)
		time.Sleep(time.Minute)
		testutil.Equal(t, strings.Contains(fmt.Sprint(c.Nodes[1].Problems()), "its gossip reaches no other server"), true)
		c.Stop(1)
		c.Config(1).Net.AllowedLAN = nil
		c.Start(1)
		seesAlive(t, c.Nodes[0], 2)
		staysQuiet(t, c.Nodes[0], time.Minute)
	})
}

func TestMissingHosts_BothSidesSeeASecondCluster(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 3})[0]
		c.PowerOff(0)
		cfg := c.Config(0)
		cfg.DataDir, cfg.Join.LAN, cfg.BootstrapExpect = t.TempDir(), nil, 1
		fresh, err := hostcert.Found(hostcert.Identity{Node: "n0", Datacenter: "dc1", Server: true}, gossip.NewKey())
		testutil.NoError(t, err)
		testutil.NoError(t, fresh.Save(cfg.DataDir))
		c.Start(0)
		for _, wait := range []time.Duration{20 * time.Second, 2 * time.Minute} {
			time.Sleep(wait)
			testutil.Equal(t, kindsAt(c.Nodes[0]), "two-clusters/second")
			testutil.Equal(t, kindsAt(c.Nodes[1]), "two-clusters")
		}
		_, err = store.NewRemover(c.Nodes[1].Store).Remove(t.Context(), "", "n0")
		testutil.NoError(t, err)
		time.Sleep(2 * time.Minute) // raft calls a removed peer until its pause between retries ends
		testutil.Equal(t, kindsAt(c.Nodes[0])+kindsAt(c.Nodes[1]), "")
		c.Stop(0)
	})
}

func TestMissingHosts_ARestoredCopyExpectsTheHostsThatItMustNotCall(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := located(t, testcluster.Options{Servers: 1, Clients: 2}, testcluster.Options{Servers: 1})[0]
		leaveForGood(t, c, 2)
		time.Sleep(5 * time.Second)
		restored := restoredCopy(t, backupOf(t, c), "n0", "")
		time.Sleep(20 * time.Minute)
		testutil.Equal(t, kindsAt(restored), "host-missing")
		testutil.Equal(t, restored.Datacenters(), []string{"dc1", "dc2"})
		testutil.Equal(t, len(restored.Members(false))+len(restored.Members(true)), 2)
		for _, h := range restored.HostTrust().Roster.Hosts[1:] {
			testutil.Equal(t, h.Gossip+h.WANGossip+h.Addr+h.WANAddr, "")
		}
		_, err := store.NewRemover(restored.Store).Remove(t.Context(), "dc2", "*")
		testutil.NoError(t, err)
		testutil.Equal(t, restored.Datacenters(), []string{"dc1"})
	})
}
