package store_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

func denying(_ int, c *store.Config) { c.ACL.Mode = berth.ACLDeny }

const secretA, secretB = "a0000000-0000-4000-8000-00000000000a", "a0000000-0000-4000-8000-00000000000b"

// The objects, the first token and the rights of tokens on one server.
func TestACL_OneServer(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Configure: denying})
		c.WaitLeader(10 * time.Second)
		s, ctx := c.Nodes[0], t.Context()

		if _, err := s.Rights(ctx, secretA); !errors.Is(err, berth.ErrACLNotFound) || !strings.HasPrefix(err.Error(), "ACL system must be bootstrapped") {
			t.Errorf("unknown token before the bootstrap: %v", err)
		}
		first, err := s.ACLBootstrap(ctx, secretA)
		testutil.NoError(t, err)
		testutil.Equal(t, first.Grants.Policies, []berth.ACLLink{{ID: berth.ACLManagementID, Name: berth.ACLManagementName}})
		if _, err := s.ACLBootstrap(ctx, ""); err == nil || !strings.Contains(err.Error(), "ACL bootstrap no longer allowed (reset index: ") {
			t.Errorf("second bootstrap: %v", err)
		}
		r, err := s.Rights(ctx, secretA)
		testutil.NoError(t, err)
		testutil.Equal(t, r.Accessor, first.AccessorID)
		if _, err := s.Rights(ctx, secretB); err != berth.ErrACLNotFound {
			t.Errorf("unknown token: %v", err)
		}
		if r, err = s.Rights(ctx, ""); err != nil || r.Accessor != berth.ACLAnonymousID {
			t.Errorf("no token: %+v, %v", r, err)
		}
		if _, err = s.Rights(ctx, "manage"); err == nil || err.Error() != "Cannot resolve root ACL" {
			t.Errorf("root: %v", err)
		}

		changed := s.RightsChanged()
		op, err := s.ACLWrite(ctx, berth.ACLOp{Verb: berth.ACLCreate, Policy: &berth.ACLPolicy{Name: "web", Rules: `service "web" { policy = "read" }`}})
		testutil.NoError(t, err)
		<-changed
		op, err = s.ACLWrite(ctx, berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{SecretID: secretB, Grants: berth.ACLGrants{Policies: []berth.ACLLink{{Name: "web"}, {Name: "web"}}}}})
		testutil.NoError(t, err)
		if l := op.Token.Grants.Policies; len(l) != 1 || l[0].Name != "web" || l[0].ID == "" {
			t.Errorf("links are %+v", l)
		}
		_, err = s.Rights(ctx, secretB)
		testutil.NoError(t, err)
		_, err = s.ACLWrite(ctx, berth.ACLOp{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: op.Token.AccessorID}})
		testutil.NoError(t, err)
		if _, err := s.Rights(ctx, secretB); err != berth.ErrACLNotFound {
			t.Errorf("deleted token: %v", err)
		}
		if _, err = s.ACLWrite(ctx, berth.ACLOp{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: op.Token.AccessorID}}); err != berth.ErrACLNotFound {
			t.Errorf("deleted again: %v", err)
		}
	})
}

func makeToken(t *testing.T, s *testcluster.Node, secret string) (accessor string) {
	t.Helper()
	op, err := s.ACLWrite(t.Context(), berth.ACLOp{Verb: berth.ACLCreate, Token: &berth.ACLToken{SecretID: secret}})
	testutil.NoError(t, err)
	return op.Token.AccessorID
}

// A client agent judges by its replica, and asks the leader about tokens that it does not know yet.
func TestACL_Clients(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1, Disk: true, Configure: denying})
		c.WaitLeader(10 * time.Second)
		server, client, ctx := c.Nodes[0], c.Nodes[1], t.Context()
		testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error {
			if !client.View().Synced() {
				return errors.New("the client has no replica yet")
			}
			return nil
		})
		_, err := server.ACLBootstrap(ctx, "")
		testutil.NoError(t, err)
		for range 20 {
			secret := berth.NewUUID()
			accessor := makeToken(t, server, secret)
			r, err := client.Rights(ctx, secret)
			testutil.NoError(t, err)
			testutil.Equal(t, r.Accessor, accessor)
		}
		makeToken(t, server, secretA)
		gone := makeToken(t, server, secretB)
		_, err = client.Rights(ctx, secretB)
		testutil.NoError(t, err)
		_, err = server.ACLWrite(ctx, berth.ACLOp{Verb: berth.ACLDelete, Token: &berth.ACLToken{AccessorID: gone}})
		testutil.NoError(t, err)
		testutil.Eventually(t, time.Second, time.Millisecond, func() error {
			if _, err := client.Rights(ctx, secretB); !errors.Is(err, berth.ErrACLNotFound) {
				return fmt.Errorf("a deleted token gives %v", err)
			}
			return nil
		})
		client.Note(berth.ACLUse{Accessor: "a", Resource: "key"})
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if all, _, err := server.ACLUses(ctx, berth.QueryOptions{}); err != nil || len(all) != 1 {
				return fmt.Errorf("the servers have %d counts: %v", len(all), err)
			}
			return nil
		})

		c.Stop(0)
		for _, when := range []string{"without a server", "after a restart"} {
			if when == "after a restart" {
				c.Restart(1)
			}
			if _, err := c.Nodes[1].Rights(ctx, secretA); err != nil {
				t.Errorf("%s a known token gives %v", when, err)
			}
			var invalid *berth.InvalidError
			if _, err := c.Nodes[1].Rights(ctx, berth.NewUUID()); !errors.As(err, &invalid) || invalid.Status != http.StatusServiceUnavailable {
				t.Errorf("%s a new token gives %v", when, err)
			}
		}
	})
}

func TestACL_TwoBootstrapsAtOnce(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Configure: denying})
		c.WaitLeader(10 * time.Second)
		var made atomic.Int32
		var all sync.WaitGroup
		for _, n := range c.Nodes {
			all.Go(func() {
				if _, err := n.ACLBootstrap(t.Context(), ""); err == nil {
					made.Add(1)
				}
			})
		}
		all.Wait()
		testutil.Equal(t, int(made.Load()), 1)
		lead := c.WaitLeader(10 * time.Second)
		makeToken(t, c.Nodes[lead], secretA)
		_, err := c.Nodes[(lead+1)%3].Rights(t.Context(), secretA) // asks the leader if it has not heard of the token
		testutil.NoError(t, err)
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error { // raft may be faster than gossip
			status, err := c.Nodes[0].ACLStatus(t.Context())
			if err == nil && status.Wanted["n1"] != berth.ACLDeny {
				err = fmt.Errorf("n1 wants the mode %q", status.Wanted["n1"])
			}
			return err
		})
	})
}

func TestRead_Wake(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1})
		c.WaitLeader(10 * time.Second)
		wake := make(chan struct{})
		done := make(chan error)
		go func() {
			_, _, err := c.Nodes[0].KVGet(t.Context(), "k", berth.QueryOptions{MinIndex: 1 << 40, Wake: wake})
			done <- err
		}()
		close(wake)
		if err := <-done; err != berth.ErrWoken {
			t.Errorf("woken read: %v", err)
		}
	})
}

// Two hosts with one configuration must not write each other's services.
func TestGuard(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1})
		c.WaitLeader(10 * time.Second)
		ctx, client := t.Context(), c.Nodes[1]
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error { return client.RegisterOwn("web") })
		position := berth.NodeCoordinate{Node: "n0", Coord: &berth.Coordinate{Vec: make([]float64, 8)}}
		for what, err := range map[string]error{
			"registration":   client.Register(ctx, &berth.Registration{Node: "n0", Address: "10.0.0.1"}),
			"deregistration": client.Deregister(ctx, &berth.Deregistration{Node: "n0"}),
			"key":            put(client, "k"),
			"coordinate":     client.CoordinateUpdate(ctx, position),
		} {
			var invalid *berth.InvalidError
			if !errors.As(err, &invalid) || invalid.Status != http.StatusForbidden || !strings.Contains(invalid.Text, `"n1"`) || !strings.Contains(invalid.Text, `"n0"`) {
				t.Errorf("%s: %v", what, err)
			}
		}
		position.Node = "n1"
		testutil.NoError(t, client.CoordinateUpdate(ctx, position))
	})
}
