package store_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/internal/join/hostcert"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/gossip"
)

func backupOf(t *testing.T, c *testcluster.Cluster) []byte {
	t.Helper()
	var backup bytes.Buffer
	testutil.NoError(t, c.Nodes[c.WaitLeader(30*time.Second)].SnapshotSave(t.Context(), &backup))
	return backup.Bytes()
}

// restoredCopy does what `berth init` and `berth snapshot restore` do on an empty host, at ip or else a new address.
func restoredCopy(t *testing.T, backup []byte, name, ip string) *testcluster.Node {
	t.Helper()
	c := testcluster.New(t, testcluster.Options{Disk: true})
	cfg := c.Config(c.Add(true))
	cfg.NodeName, cfg.BootstrapExpect = name, 1
	if ip != "" {
		c.MoveTo(0, ip)
	}
	fresh, err := hostcert.Found(hostcert.Identity{Node: name, Datacenter: "dc1", Server: true}, gossip.NewKey())
	testutil.NoError(t, err)
	testutil.NoError(t, fresh.Save(cfg.DataDir))
	c.Start(0)
	settles(t, func() error { return c.Nodes[0].SnapshotRestore(t.Context(), bytes.NewReader(backup)) })
	return c.Nodes[0]
}

func rosterID(n *testcluster.Node) string { return n.HostTrust().Roster.ID }

func wantRoster(t *testing.T, id string, nodes ...*testcluster.Node) {
	t.Helper()
	for _, n := range nodes {
		if rosterID(n) != id {
			t.Fatalf("%s has the wrong cluster's roster", n.Name)
		}
		if found := fmt.Sprint(n.Problems()); strings.Contains(found, "revoked") {
			t.Fatalf("%s: %s", n.Name, found)
		}
	}
}

// writesTo waits until a client's write arrives at a server.
func writesTo(t *testing.T, client, server *testcluster.Node) {
	t.Helper()
	testutil.Eventually(t, 2*time.Minute, time.Second, func() error { return client.RegisterOwn("web") })
	settles(t, func() error { return holds(len(server.View().Service("web")) == 1, "the write") })
}

func restartJoining(c *testcluster.Cluster, i int, ip string) {
	c.Stop(i)
	c.Config(i).SetUpByInit, c.Config(i).Join.LAN = true, []string{ip}
	c.Start(i)
}

func TestTrial_AtAJoinAddressCapturesNoHost(t *testing.T) {
	const server, client = 0, 1
	for _, tc := range []struct {
		name, trial string
		restarted   int
		outage      time.Duration // of the server
	}{
		{"a client restarts", "trial", client, 0},
		{"the server restarts", "trial", server, 0},
		{"the only server is off", "trial", client, 15 * time.Minute},
		{"the trial revokes its namesake", "n0", server, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			testcluster.Simulate(t, func(t *testing.T) {
				c := certified(t, testcluster.Options{Servers: 1, Clients: 1})[0]
				own, trial := rosterID(c.Nodes[server]), restoredCopy(t, backupOf(t, c), tc.trial, "")
				restartJoining(c, tc.restarted, trial.IP)
				for range 2 { // outages do not add up
					if tc.outage > 0 {
						c.PowerOff(server)
						time.Sleep(tc.outage)
						c.Start(server)
					}
					time.Sleep(time.Minute)
					wantRoster(t, own, c.Nodes...)
				}
				writesTo(t, c.Nodes[client], c.Nodes[server])
			})
		})
	}
}

// The cluster has no leader meanwhile, and still lists the server whose address the trial has.
func TestTrial_AtAServersAddressCapturesNoHost(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		all := certified(t, testcluster.Options{Servers: 2, Clients: 1}, testcluster.Options{Servers: 1, Clients: 1})
		c := all[0]
		own, backup := rosterID(c.Nodes[0]), backupOf(t, c)
		c.Kill(0)
		time.Sleep(time.Minute)
		trial, others := restoredCopy(t, backup, "trial", c.Nodes[0].IP), slices.Concat(c.Nodes[1:], all[1].Nodes)
		time.Sleep(time.Minute)
		wantRoster(t, own, others...)

		for _, n := range c.Nodes[1:] {
			testutil.NoError(t, trial.RevokeHost(t.Context(), n.Name))
		}
		time.Sleep(time.Minute)
		wantRoster(t, own, others...)
	})
}

func TestRestoredCopy_AtALostServersAddressGetsAllHosts(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		all := certified(t, testcluster.Options{Servers: 3, Clients: 1}, testcluster.Options{Servers: 2, Clients: 1})
		c := all[0]
		backup := backupOf(t, c)
		// A server that has left still responds, but holds no client back.
		c.Config(2).SetUpByInit = true
		c.Restart(2)
		testutil.NoError(t, store.MarkLeft(c.Nodes[2].Store))
		c.Restart(2)
		c.PowerOff(0)
		c.PowerOff(1)
		time.Sleep(time.Minute)
		recovered := restoredCopy(t, backup, "n0", c.Nodes[0].IP)
		time.Sleep(time.Minute)
		wantRoster(t, rosterID(recovered), slices.Concat(c.Nodes[3:], all[1].Nodes)...)
		writesTo(t, c.Nodes[3], recovered)
	})
}

// A script can replace a server before gossip has marked it failed. Gossip's own exchange of members takes up to a minute.
func TestRestoredCopy_MeetsAClientThatHasNotMissedTheServer(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := certified(t, testcluster.Options{Servers: 1, Clients: 1})[0]
		client, backup := c.Nodes[1], backupOf(t, c)
		c.Kill(0)
		recovered := restoredCopy(t, backup, "n0", c.Nodes[0].IP)
		testutil.Eventually(t, 10*time.Second, 100*time.Millisecond, func() error {
			return holds(len(recovered.Members(false)) == 2, "the server lists the client")
		})
		wantRoster(t, rosterID(recovered), client)
	})
}

func TestRestoredCopy_AtANewAddressGetsAClientByAJoin(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := certified(t, testcluster.Options{Servers: 1, Clients: 1})[0]
		client, backup := c.Nodes[1], backupOf(t, c)
		c.PowerOff(0)
		for _, name := range []string{"first", "second"} { // from the same file
			own, recovered := rosterID(client), restoredCopy(t, backup, name, "")
			restartJoining(c, 1, recovered.IP)
			time.Sleep(time.Minute)
			wantRoster(t, own, client)
			_, err := client.Join([]string{recovered.IP}, false)
			testutil.NoError(t, err)
			writesTo(t, client, recovered)
			c.Impair(recovered, client, memnet.Cut)
			c.Impair(client, recovered, memnet.Cut)
			time.Sleep(time.Minute)
		}
	})
}

func TestRestore_IntoAClusterInUseLeavesItsRoster(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		backup := backupOf(t, certified(t, testcluster.Options{Servers: 1, Clients: 1})[0])
		staging := certified(t, testcluster.Options{Servers: 1, Clients: 1})[0].Nodes[0]
		time.Sleep(time.Minute)
		testutil.NoError(t, put(staging, "own"))
		before := staging.HostTrust().Roster
		testutil.NoError(t, staging.SnapshotRestore(t.Context(), bytes.NewReader(backup)))
		time.Sleep(time.Minute)
		testutil.Equal(t, staging.HostTrust().Roster, before)
	})
}
