package store_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/join/jointoken"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/fsm"
	"berth/store/internal/snapshot"
	"berth/store/state"
)

func writeACL(t *testing.T, n *testcluster.Node, op berth.ACLOp) {
	t.Helper()
	_, err := n.ACLWrite(t.Context(), op)
	testutil.NoError(t, err)
}

// tokenLike creates a token with new IDs.
func tokenLike(t *testing.T, n *testcluster.Node, token berth.ACLToken) *berth.ACLToken {
	t.Helper()
	token.AccessorID, token.SecretID = berth.NewUUID(), berth.NewUUID()
	writeACL(t, n, berth.ACLOp{Verb: berth.ACLCreate, Token: &token})
	return &token
}

func aJoinToken() berth.ACLToken {
	return berth.ACLToken{Description: jointoken.Description, Local: true, Expires: time.Now().Add(time.Hour).UnixNano()}
}

// restoreAt returns once all nodes have the restored state.
func restoreAt(t *testing.T, c *testcluster.Cluster, backup []byte, nodes ...*testcluster.Node) {
	t.Helper()
	lead := c.Nodes[c.WaitLeader(enrollWait)]
	testutil.NoError(t, lead.SnapshotRestore(t.Context(), bytes.NewReader(backup)))
	_, err := snapshot.Stage(bytes.NewReader(backupOf(t, c)), emptyTarget(t))
	testutil.NoError(t, err) // the next backup is valid
	knows(t, tokenLike(t, lead, berth.ACLToken{Local: true}).SecretID, true, nodes...)
}

func emptyTarget(t *testing.T) snapshot.Target {
	return snapshot.Target{
		Dir: t.TempDir(), Datacenter: "dc1",
		State: func() *state.Store { return state.New(nil) }, Members: func() []berth.Member { return nil },
	}
}

func TestRestore_KeepsTheTokensOfHostsAsTheyAre(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 2, Configure: denying})
		lead, early, late := c.Nodes[c.WaitLeader(enrollWait)], c.Nodes[3], c.Nodes[4]
		unbootstrapped := backupOf(t, c)
		oldServer, _ := rootTokens(t, lead, "", false)
		oldClient, _ := rootTokens(t, early, "", false)
		revoked := tokenLike(t, lead, aJoinToken())
		clone := tokenLike(t, lead, berth.ACLToken{Description: "Commands of root on " + lead.Name})
		widen := func(n *testcluster.Node, key string) {
			id := store.CLIID(n.Name, false)
			writeACL(t, lead, berth.ACLOp{Verb: berth.ACLUpdate, Policy: &berth.ACLPolicy{
				ID: id, Name: "root-cli-" + id[:13], Description: "Commands of root on " + n.Name,
				Rules: `key "` + key + `" { policy = "read" }`,
			}})
		}
		widen(early, "saved")
		backup := backupOf(t, c)

		writeACL(t, lead, berth.ACLOp{Verb: berth.ACLDelete, Token: revoked})
		writeACL(t, lead, berth.ACLOp{Verb: berth.ACLDelete, Token: clone})
		testutil.NoError(t, lead.ReplaceCLITokens(t.Context())) // as `berth remove` does
		knows(t, oldClient, false, early)
		ofServer, _ := rootTokens(t, lead, "", false)
		ofEarly, _ := rootTokens(t, early, "", false)
		ofLate, _ := rootTokens(t, late, "", false)
		widen(early, "later")
		widen(late, "later")
		invitation := tokenLike(t, lead, aJoinToken())
		trustIsAsBefore := func() {
			t.Helper()
			for _, secret := range []string{oldServer, oldClient, revoked.SecretID} {
				knows(t, secret, false, c.Nodes...)
			}
			for _, secret := range []string{ofServer, ofEarly, ofLate, invitation.SecretID} {
				knows(t, secret, true, c.Nodes...)
			}
		}
		allows := func(secret string, what acl.Resource, name string) bool {
			rights, err := lead.Rights(t.Context(), secret)
			testutil.NoError(t, err)
			return rights.Allows(what, acl.Read, name)
		}

		restoreAt(t, c, backup, c.Nodes...)
		trustIsAsBefore()
		knows(t, clone.SecretID, true, c.Nodes...)
		testutil.Equal(t, []bool{allows(ofEarly, acl.Key, "saved"), allows(ofEarly, acl.Key, "later")}, []bool{true, false})
		testutil.Equal(t, []bool{allows(ofLate, acl.Agent, late.Name), allows(ofLate, acl.Key, "later")}, []bool{true, false})

		restoreAt(t, c, unbootstrapped, c.Nodes...)
		trustIsAsBefore()
		if _, err := lead.ACLBootstrap(t.Context(), secretA); err == nil || !strings.Contains(err.Error(), "no longer allowed") {
			t.Errorf("a second bootstrap: %v", err)
		}

		restoreFile(t, lead.Store, consulBackup)
		trustIsAsBefore()
		testutil.Equal(t, allows(ofLate, acl.Agent, late.Name), true)
	})
}

func TestRestore_RevivesNoTokenInAFederation(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		dc1, dc2 := datacenters(t)
		federate(t, dc1, dc2)
		primary, server := dc1.Nodes[0], dc2.Nodes[0]
		tokens := func() []string {
			global, _ := rootTokens(t, primary, "", false)
			local, wan := rootTokens(t, server, "", true)
			knows(t, global, true, dc2.Nodes...)
			knows(t, wan, true, dc2.Nodes...)
			return []string{global, local, wan}
		}
		old, first, second := tokens(), backupOf(t, dc1), backupOf(t, dc2)
		testutil.NoError(t, primary.ReplaceCLITokens(t.Context()))
		knows(t, old[1], false, server)
		now := tokens()

		restoreAt(t, dc1, first, primary)
		knows(t, old[0], false, primary)
		knows(t, old[2], false, primary)
		knows(t, now[2], true, primary)
		dc1.Stop(0) // so that replication repairs nothing
		restoreAt(t, dc2, second, dc2.Nodes...)
		for i := range old {
			knows(t, old[i], false, dc2.Nodes...)
			knows(t, now[i], true, dc2.Nodes...)
		}

		// Without a running cluster, none is left. The target's name is not that of the snapshot's datacenter.
		staged, err := snapshot.Stage(bytes.NewReader(second), emptyTarget(t))
		testutil.NoError(t, err)
		defer staged.Close()
		testutil.Equal(t, staged.Meta.Datacenter, "dc2")
		st, err := fsm.Read(staged.State(), nil)
		testutil.NoError(t, err)
		for _, secret := range old {
			if token := st.Read().TokenByHash(acl.Hash(secret)); token != nil {
				t.Errorf("%q is left", token.Description)
			}
		}
		if s := st.Read().ACLSettings(); s.Bootstrapped == 0 || s.Mode != berth.ACLDeny || st.Index() != staged.Index {
			t.Errorf("got %+v at %d, staged at %d", s, st.Index(), staged.Index)
		}
	})
}
