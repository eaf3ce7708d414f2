package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// hasMode waits until some agents have a mode.
func hasMode(t *testing.T, mode string, nodes ...*testcluster.Node) {
	t.Helper()
	testutil.Eventually(t, 15*time.Second, 10*time.Millisecond, func() error {
		for _, n := range nodes {
			if m := n.ACLMode(); m != mode {
				return fmt.Errorf("%s has the mode %s, want %s", n.Name, m, mode)
			}
		}
		return nil
	})
}

// knows waits until some agents accept a token, or refuse it.
func knows(t *testing.T, secret string, accepted bool, nodes ...*testcluster.Node) {
	t.Helper()
	testutil.Eventually(t, 15*time.Second, 10*time.Millisecond, func() error {
		for _, n := range nodes {
			if _, err := n.Rights(t.Context(), secret); accepted && err != nil || !accepted && !errors.Is(err, berth.ErrACLNotFound) {
				return fmt.Errorf("%s: %v", n.Name, err)
			}
		}
		return nil
	})
}

func newToken(t *testing.T, n *testcluster.Node, secret string, local bool) *berth.ACLToken {
	t.Helper()
	op, err := n.ACLWrite(t.Context(), berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{SecretID: secret, Local: local}})
	testutil.NoError(t, err)
	return op.Token
}

func TestACLMode_ChangesWhenAllServersAgree(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1, Disk: true})
		lead := c.WaitLeader(10 * time.Second)
		c.WaitVoters(3, 10*time.Second)

		// One server starts with another configuration: neither it nor the cluster is closed.
		other := (lead + 1) % 3
		testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error {
			if _, ok := c.Nodes[other].View().Node("n0"); !ok {
				return errors.New("the leader has not begun its duties")
			}
			return nil
		})
		c.Stop(other)
		c.Config(other).ACL.Mode = berth.ACLDeny
		c.Start(other)
		testutil.Eventually(t, 15*time.Second, time.Millisecond, func() error {
			if !c.Nodes[other].View().Synced() {
				return errors.New("the server has not read its files yet")
			}
			for _, n := range c.Nodes {
				if m := n.ACLMode(); m != berth.ACLOff {
					t.Fatalf("%s has the mode %s while the servers differ", n.Name, m)
				}
			}
			s, err := c.Nodes[lead].ACLStatus(t.Context())
			if err == nil && (len(s.Wanted) != 3 || s.Wanted[c.Nodes[other].Name] != berth.ACLDeny) {
				err = fmt.Errorf("the servers want %v", s.Wanted)
			}
			return err
		})
		if _, meta, err := c.Nodes[lead].ACLTokens(t.Context(), berth.QueryOptions{}); err != nil || meta.Index > 1 {
			t.Error("a cluster that never had access control has something that older agents cannot read")
		}
		for i := range 3 {
			c.Nodes[i].WantACLMode(berth.ACLDeny)
		}
		hasMode(t, berth.ACLDeny, c.Nodes...)

		// A client agent has no configuration for this: it remembers the mode and the tokens.
		_, err := c.Nodes[0].ACLBootstrap(t.Context(), secretA)
		testutil.NoError(t, err)
		client := c.Nodes[3]
		knows(t, secretA, true, client)
		c.Stop(3)
		for i := range 3 {
			c.Stop(i)
		}
		c.Start(3)
		testutil.Equal(t, client.ACLMode(), berth.ACLDeny)
		knows(t, secretA, true, client)
		var down *berth.InvalidError
		if _, err := client.Rights(t.Context(), secretB); !errors.As(err, &down) || down.Status != 503 {
			t.Errorf("a new token while no server runs: %v", err)
		}
	})
}

func TestACLMode_NewClusterIsNeverOpen(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1, Configure: denying})
		testutil.Eventually(t, 15*time.Second, time.Millisecond, func() error {
			for _, n := range c.Nodes[:3] {
				if m := n.ACLMode(); m != berth.ACLDeny {
					t.Fatalf("%s has the mode %s", n.Name, m)
				}
			}
			if _, err := c.Nodes[0].ACLBootstrap(t.Context(), secretA); err != nil {
				return err
			}
			return nil
		})
		hasMode(t, berth.ACLDeny, c.Nodes...)
	})
}

func TestACL_InitialManagementTokenIsMadeOnce(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Configure: func(i int, c *store.Config) {
			denying(i, c)
			c.ACL.InitialToken = secretA
		}})
		lead := c.WaitLeader(10 * time.Second)
		c.WaitVoters(3, 10*time.Second)
		knows(t, secretA, true, c.Nodes...)
		if _, err := c.Nodes[0].ACLBootstrap(t.Context(), ""); err == nil {
			t.Error("somebody else could bootstrap as well")
		}
		r, err := c.Nodes[0].Rights(t.Context(), secretA)
		testutil.NoError(t, err)
		_, err = c.Nodes[0].ACLWrite(t.Context(), berth.ACLOp{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: r.Accessor}})
		testutil.NoError(t, err)
		testutil.NoError(t, c.Nodes[lead].TransferLeader(t.Context(), ""))
		for _, n := range c.Nodes {
			n.WantACLMode(berth.ACLAllow)
		}
		hasMode(t, berth.ACLAllow, c.Nodes...) // the new leader does its duties
		knows(t, secretA, false, c.Nodes...)
	})
}

func TestACL_TokenWithAnEnd(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1, Configure: denying})
		c.WaitLeader(10 * time.Second)
		_, err := c.Nodes[0].ACLBootstrap(t.Context(), secretA)
		testutil.NoError(t, err)
		end := time.Now().Add(time.Second)
		_, err = c.Nodes[0].ACLWrite(t.Context(), berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{
			SecretID: secretB, Created: end.Add(-time.Hour).UnixNano(), Expires: end.UnixNano(),
		}})
		testutil.NoError(t, err)
		knows(t, secretB, true, c.Nodes...)
		changed := c.Nodes[0].RightsChanged()
		knows(t, secretB, false, c.Nodes...)
		if time.Now().Before(end) {
			t.Error("refused too early")
		}
		select {
		case <-changed:
		case <-time.After(5 * time.Second):
			t.Error("not removed within 5 s")
		}
	})
}

func TestACL_SnapshotRestore(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1, Configure: denying})
		lead := c.Nodes[c.WaitLeader(10*time.Second)]
		_, err := lead.ACLBootstrap(t.Context(), secretA)
		testutil.NoError(t, err)
		old := newToken(t, lead, secretB, false)
		var archive bytes.Buffer
		testutil.NoError(t, lead.SnapshotSave(t.Context(), &archive))
		_, err = lead.ACLWrite(t.Context(), berth.ACLOp{Verb: berth.ACLDelete, Token: old})
		testutil.NoError(t, err)
		const later = "c0000000-0000-4000-8000-00000000000c"
		newToken(t, lead, later, false)
		knows(t, secretB, false, c.Nodes...)
		knows(t, later, true, c.Nodes...)
		lead = c.Nodes[c.WaitLeader(10*time.Second)]
		testutil.NoError(t, lead.SnapshotRestore(t.Context(), &archive))
		knows(t, secretB, true, c.Nodes...)
		knows(t, later, false, c.Nodes...)
	})
}

// A snapshot may come from a time with another mode. That mode must not come back, also while the servers differ about a new one.
func TestACLMode_StaysWhenASnapshotIsRestored(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Configure: denying})
		var archive bytes.Buffer
		testutil.NoError(t, c.Nodes[c.WaitLeader(10*time.Second)].SnapshotSave(t.Context(), &archive))
		for _, n := range c.Nodes {
			n.WantACLMode(berth.ACLAllow)
		}
		hasMode(t, berth.ACLAllow, c.Nodes...)
		lead := c.Nodes[c.WaitLeader(10*time.Second)]
		lead.WantACLMode(berth.ACLDeny)
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			s, err := lead.ACLStatus(t.Context())
			if err == nil && s.Wanted[lead.Name] != berth.ACLDeny {
				err = fmt.Errorf("the servers want %v", s.Wanted)
			}
			return err
		})
		testutil.NoError(t, lead.SnapshotRestore(t.Context(), &archive))
		hasMode(t, berth.ACLAllow, c.Nodes...)
	})
}

// datacenters are two clusters that want mode deny, and copy from dc1.
func datacenters(t *testing.T) (dc1, dc2 *testcluster.Cluster) {
	configure := func(i int, c *store.Config) {
		denying(i, c)
		c.ACL.Primary = "dc1"
	}
	dc1 = testcluster.New(t, testcluster.Options{Servers: 1, Disk: true, Configure: configure})
	dc2 = testcluster.New(t, testcluster.Options{Servers: 2, Clients: 1, Disk: true, Datacenter: "dc2", Configure: configure})
	dc1.WaitLeader(10 * time.Second)
	dc2.WaitLeader(10 * time.Second)
	_, err := dc1.Nodes[0].ACLBootstrap(t.Context(), secretA)
	testutil.NoError(t, err)
	return dc1, dc2
}

func federate(t *testing.T, dc1, dc2 *testcluster.Cluster) {
	t.Helper()
	testutil.Eventually(t, 10*time.Second, 50*time.Millisecond, func() error {
		_, err := dc2.Nodes[0].Join([]string{fmt.Sprintf("%s:%d", dc1.Nodes[0].IP, testcluster.WANPort)}, true)
		return err
	})
}

func TestACL_Datacenters(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		const home, away = "d0000000-0000-4000-8000-00000000000d", "e0000000-0000-4000-8000-00000000000e"
		dc1, dc2 := datacenters(t)
		federate(t, dc1, dc2)
		primary := dc1.Nodes[0]
		newToken(t, primary, home, true)
		shared := newToken(t, primary, secretB, false)
		knows(t, secretA, true, dc2.Nodes...)
		knows(t, secretB, true, dc2.Nodes...)
		knows(t, home, false, dc2.Nodes...)
		newToken(t, dc2.Nodes[0], away, true)
		knows(t, away, true, dc2.Nodes...)
		knows(t, away, false, primary)
		if r := dc2.Nodes[dc2.WaitLeader(10*time.Second)].ACLReplication(); !r.Running || r.SourceDatacenter != "dc1" || r.Index == 0 {
			t.Errorf("replication is %+v", r)
		}

		_, err := primary.ACLWrite(t.Context(), berth.ACLOp{Verb: berth.ACLDelete, Token: shared})
		testutil.NoError(t, err)
		knows(t, secretB, false, dc2.Nodes...)

		dc1.Stop(0) // the others do not need it for what they know
		dc2.Restart(1)
		dc2.WaitLeader(10 * time.Second)
		knows(t, secretA, true, dc2.Nodes...)
		knows(t, away, true, dc2.Nodes...)

		// dc2 becomes the primary datacenter.
		dc1.Config(0).ACL.Primary = "dc2"
		for i := range dc2.Nodes {
			dc2.Stop(i)
			dc2.Config(i).ACL.Primary = "dc2"
		}
		dc1.Start(0)
		for i := range dc2.Nodes {
			dc2.Start(i)
		}
		dc1.WaitLeader(10 * time.Second)
		dc2.WaitLeader(10 * time.Second)
		federate(t, dc1, dc2)
		newToken(t, dc2.Nodes[0], secretB, false)
		knows(t, secretB, true, primary)
		knows(t, home, true, primary)
	})
}

func TestACL_DatacenterWithOwnObjects(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		const away = "e0000000-0000-4000-8000-00000000000e"
		dc1, dc2 := datacenters(t)
		_, err := dc2.Nodes[0].ACLBootstrap(t.Context(), secretB)
		testutil.NoError(t, err)
		newToken(t, dc2.Nodes[0], away, true)
		federate(t, dc1, dc2)
		testutil.Eventually(t, 15*time.Second, 20*time.Millisecond, func() error {
			r := dc2.Nodes[dc2.WaitLeader(10*time.Second)].ACLReplication()
			if r.Running || !strings.Contains(r.LastErrorMessage, "has 1 policies, roles and tokens") || !strings.Contains(r.LastErrorMessage, "berth acl adopt -replace") {
				return fmt.Errorf("replication is %+v", r)
			}
			return nil
		})
		knows(t, secretB, true, dc2.Nodes...)
		knows(t, secretA, false, dc2.Nodes...)
		testutil.NoError(t, dc2.Nodes[0].ACLAdopt(t.Context()))
		knows(t, secretA, true, dc2.Nodes...)
		knows(t, secretB, false, dc2.Nodes...)
		knows(t, away, true, dc2.Nodes...)
	})
}
