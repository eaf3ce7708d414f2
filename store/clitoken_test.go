package store_test

import (
	"errors"
	"testing"
	"time"

	"berth"
	"berth/internal/acl"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// rootTokens returns a host's token, and with federated also its WAN token.
func rootTokens(t *testing.T, n *testcluster.Node, known string, federated bool) (local, wan string) {
	t.Helper()
	e := store.NewEnrollment(n.Store, "consul")
	testutil.Eventually(t, enrollWait, 20*time.Millisecond, func() (err error) {
		if local, err = e.CLIToken(t.Context(), known); err != nil {
			return err
		}
		if wan = e.WANToken(t.Context(), local, false); local == "" || federated && wan == local {
			return errors.New("no token yet")
		}
		return nil
	})
	return local, wan
}

func TestCLIToken_InAFederation(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		dc1, dc2 := datacenters(t)
		primary, server, client := dc1.Nodes[0], dc2.Nodes[0], dc2.Nodes[2] // both servers are n0
		allows := func(n *testcluster.Node, secret string, what acl.Resource, level acl.Level, name string, want bool) {
			t.Helper()
			knows(t, secret, true, n)
			rights, err := n.Rights(t.Context(), secret)
			testutil.NoError(t, err)
			testutil.Equal(t, rights.Allows(what, level, name), want)
		}

		// Without the primary, and with a token of 0.2.0.
		_, err := server.ACLWrite(t.Context(), berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{
			AccessorID: store.CLIID("n0", true), SecretID: secretB, Local: true, Description: "Commands of root on n0",
		}})
		testutil.NoError(t, err)
		knows(t, secretB, true, server)
		ofServer, _ := rootTokens(t, server, secretB, false)
		knows(t, secretB, false, server)
		ofClient, _ := rootTokens(t, client, "", false)
		allows(client, ofClient, acl.Agent, acl.Write, "n2", true)
		allows(server, ofClient, acl.Node, acl.Write, "n0", false)
		for _, secrets := range []acl.Resource{acl.Key, acl.Keyring, acl.ACL, acl.Session, acl.Agent} {
			allows(server, ofClient, secrets, acl.Read, "n0", false)
		}

		federate(t, dc1, dc2)
		ofPrimary, _ := rootTokens(t, primary, "", false)
		_, serverWAN := rootTokens(t, server, ofServer, true)
		_, clientWAN := rootTokens(t, client, ofClient, true)
		allows(server, ofPrimary, acl.ACL, acl.Write, "", true)
		allows(primary, serverWAN, acl.ACL, acl.Write, "", true)
		allows(primary, clientWAN, acl.Operator, acl.Read, "", true)
		allows(primary, clientWAN, acl.Node, acl.Write, "n2", false)

		testutil.NoError(t, server.ReplaceCLITokens(t.Context()))
		for _, old := range []string{ofPrimary, ofServer, ofClient, serverWAN, clientWAN} {
			knows(t, old, false, primary, server, client)
		}
		ofClient, clientWAN = rootTokens(t, client, ofClient, true)

		// A client leaves gossip at each shutdown. The other server's WAN token shows that the leader has looked since.
		testutil.NoError(t, client.Leave(t.Context()))
		dc2.Stop(2)
		rootTokens(t, dc2.Nodes[1], "", true)
		knows(t, clientWAN, true, primary, server)
		knows(t, ofClient, true, server)

		// It is forced out while the primary is down.
		dc1.Stop(0)
		testutil.Eventually(t, enrollWait, 100*time.Millisecond, func() error {
			if _, err := server.Rights(t.Context(), ofClient); err != nil {
				return nil
			}
			return errors.Join(errors.New("the token is valid"), server.ForceLeave("n2", true, false))
		})
		knows(t, clientWAN, false, server)
		dc1.Start(0)
		dc1.WaitLeader(enrollWait)
		federate(t, dc1, dc2)
		knows(t, secretA, true, primary)
		knows(t, clientWAN, false, primary, server)
	})
}
