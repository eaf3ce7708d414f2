package store_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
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

func settles(t *testing.T, check func() error) {
	t.Helper()
	testutil.Eventually(t, 30*time.Second, 25*time.Millisecond, check)
}

// spreads is for news that must reach all hosts. Gossip may miss one, and its first full exchange comes after 30 to 60 s.
func spreads(t *testing.T, check func() error) {
	t.Helper()
	testutil.Eventually(t, 2*time.Minute, 25*time.Millisecond, check)
}

// keyed starts federated datacenters that share a gossip key. The first is dc1, the primary one.
func keyed(t *testing.T, datacenters ...testcluster.Options) (all []*testcluster.Cluster) {
	t.Helper()
	key := gossip.NewKey()
	for i, o := range datacenters {
		configure := o.Configure
		o.Disk, o.Key, o.Datacenter = true, key, fmt.Sprintf("dc%d", i+1)
		o.Configure = func(n int, c *store.Config) {
			if c.ACL.Primary = "dc1"; i > 0 && c.Server {
				c.Join.WAN = []string{all[0].Nodes[0].IP}
			}
			if configure != nil {
				configure(n, c)
			}
		}
		all = append(all, testcluster.New(t, o))
	}
	for i, c := range all {
		c.WaitVoters(datacenters[i].Servers, 30*time.Second)
		for _, n := range c.Nodes {
			spreads(t, func() error {
				return holds(len(n.Members(false)) >= len(c.Nodes), "all joins at "+n.Name)
			})
			seesAlive(t, n, len(c.Nodes))
			settles(t, func() error { return holds(n.Addr() == "" || len(n.Datacenters()) == len(all), "the federation") })
		}
	}
	return all
}

// certified is keyed with host certificates.
func certified(t *testing.T, datacenters ...testcluster.Options) []*testcluster.Cluster {
	t.Helper()
	all := keyed(t, datacenters...)
	convert(t, all...)
	return all
}

func convert(t *testing.T, all ...*testcluster.Cluster) {
	t.Helper()
	spreads(t, func() error {
		status, err := store.NewCertificates(all[0].Nodes[all[0].WaitLeader(30*time.Second)].Store).Enable(t.Context())
		for _, c := range all {
			for _, n := range c.Nodes {
				if trust := n.HostTrust(); trust == nil || !trust.Roster.Enforced() {
					return fmt.Errorf("%s is not converted: waiting for %v, %v", n.Name, status.Waiting, err)
				}
			}
		}
		return err
	})
}

func holds(ok bool, what string) error {
	if ok {
		return nil
	}
	return fmt.Errorf("still waiting for %s", what)
}

func seesAlive(t *testing.T, n *testcluster.Node, want int) {
	t.Helper()
	settles(t, func() error {
		alive := slices.DeleteFunc(n.Members(false), func(m berth.Member) bool { return m.Status != berth.MemberAlive })
		return holds(len(alive) == want, fmt.Sprintf("%d members at %s, not %d", want, n.Name, len(alive)))
	})
}

func gossipKeyOf(n *testcluster.Node) string { return n.HostTrust().Roster.GossipKeys[0] }

func refusedWith(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func TestCertificates_ConversionAndRotationFailNoWrite(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		all := keyed(t, testcluster.Options{Servers: 2, Clients: 1}, testcluster.Options{Servers: 1, Clients: 1})
		far := all[1].Nodes[0]
		refusedWith(t, store.NewCertificates(far.Store).Rotate(t.Context()), "berth operator certificates enable")
		stop, failed := make(chan struct{}), make(chan error, 1)
		go func() {
			for i := 0; ; i++ {
				c := all[i%2]
				err := c.Nodes[len(c.Nodes)-1].RegisterOwn(fmt.Sprint("web", i))
				select {
				case <-stop:
				case <-time.After(10 * time.Millisecond):
					if err == nil {
						continue
					}
				}
				failed <- err
				return
			}
		}()
		convert(t, all...)
		first := gossipKeyOf(far)
		testutil.NoError(t, store.NewCertificates(far.Store).Rotate(t.Context()))
		rotated, byHand := gossipKeyOf(far), gossip.NewKey()
		testutil.Equal(t, rotated != first, true)
		for _, step := range [][2]string{{"install", byHand}, {"use", byHand}, {"remove", rotated}} {
			_, err := far.Keyring(t.Context(), step[0], step[1], 0, false)
			testutil.NoError(t, err)
		}
		_, err := far.Keyring(t.Context(), "remove", byHand, 0, false)
		refusedWith(t, err, "primary key")
		for _, n := range slices.Concat(all[0].Nodes, all[1].Nodes) {
			settles(t, func() error {
				pools, _ := n.Keyring(t.Context(), "list", "", 0, true)
				return holds(len(pools[0].Keys) == 1 && pools[0].PrimaryKeys[byHand] == 1, "the last key")
			})
			testutil.Equal(t, n.HostTrust().Roster.AuthorityKey != nil, n.Addr() != "")
		}
		close(stop)
		testutil.NoError(t, <-failed)

		all[0].Stop(0)
		all[0].Stop(1)
		_, err = far.CertifyHost(t.Context(), hostcert.Identity{Node: "new", Datacenter: "dc2"}, hostcert.NewKey())
		testutil.NoError(t, err)
		_, err = far.CertifyHost(t.Context(), hostcert.Identity{Node: "n0", Datacenter: "dc2"}, hostcert.NewKey())
		refusedWith(t, err, "belongs to another server")
		refusedWith(t, store.NewCertificates(far.Store).Rotate(t.Context()), "primary datacenter, dc1")
	})
}

func TestCertificates_ConversionLocksNobodyOut(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := keyed(t, testcluster.Options{Servers: 1, Clients: 1, Configure: func(i int, c *store.Config) {
			if i == 1 {
				c.DataDir = ""
			}
		}})[0]
		refuses := func(text string) {
			t.Helper()
			settles(t, func() error {
				_, err := store.NewCertificates(c.Nodes[0].Store).Enable(t.Context())
				return holds(strings.Contains(fmt.Sprint(err), text), fmt.Sprintf("%q, not %v", text, err))
			})
			testutil.Equal(t, c.Nodes[0].HostTrust() == nil, true)
		}
		refuses("no tls.internal_rpc: n1")
		testutil.NoError(t, c.Nodes[1].Leave(t.Context())) // as at a shutdown
		c.Stop(1)
		refuses("would be locked out: n1")
	})
}

// The client is off while its only join address is removed, which brings a new key and a new authority.
func TestCertificates_AHostThatWasOffCatchesUp(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := certified(t, testcluster.Options{Servers: 2, Clients: 2, Configure: func(_ int, c *store.Config) {
			c.Join.LAN = c.Join.LAN[:1]
		}})[0]
		server, off, removed := c.Nodes[1], c.Nodes[2], c.Nodes[3]
		before := off.HostTrust()
		c.Stop(2)
		testutil.NoError(t, c.Nodes[0].Leave(t.Context()))
		c.Stop(0)
		for _, node := range []string{"n0", "n3"} {
			settles(t, func() error { return server.RevokeHost(t.Context(), node) })
		}
		testutil.NoError(t, store.NewCertificates(server.Store).Rotate(t.Context()))
		settles(t, func() error {
			isRevoked := func(f problems.Finding) bool { return f.Kind == problems.KindCertificate }
			return holds(slices.ContainsFunc(removed.Findings(), isRevoked), "the removed host to know")
		})
		testutil.Equal(t, gossipKeyOf(removed), before.Roster.GossipKeys[0])

		c.Start(2)
		settles(t, func() error { return off.RegisterOwn("web") })
		settles(t, func() error {
			now := off.HostTrust()
			return holds(now.Current && !bytes.Equal(now.Certificate, before.Certificate), "a new certificate")
		})
		testutil.Equal(t, gossipKeyOf(off), gossipKeyOf(server))
	})
}

func TestCertificates_FollowTheNameButNotTheRole(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := certified(t, testcluster.Options{Servers: 1, Clients: 1, Handler: showRequest})[0]
		c.Stop(1)
		asServer, elsewhere := *c.Config(1), *c.Config(1)
		asServer.Server, elsewhere.Datacenter = true, "dc2"
		_, err := store.New(asServer)
		refusedWith(t, err, "berth init -join TOKEN -server")
		_, err = store.New(elsewhere)
		refusedWith(t, err, "is for datacenter dc1")

		c.Stop(0)
		for i, name := range []string{"renamed-server", "renamed-client"} {
			c.Config(i).NodeName, c.Nodes[i].Name = name, name
			c.Start(i)
		}
		for _, n := range c.Nodes {
			settles(t, func() error { return holds(n.HostTrust().Self.Node == n.Name, "a certificate for "+n.Name) })
			settles(t, func() error { return n.RegisterOwn("web") })
		}
		testutil.Equal(t, len(c.Nodes[0].HostTrust().Roster.Hosts), 2)
		settles(t, func() error {
			w := httptest.NewRecorder()
			c.Nodes[0].Forward(w, httptest.NewRequest("GET", "/v1/agent/self", nil), berth.Route{Node: "renamed-client"})
			return holds(w.Code == http.StatusOK, "the renamed client to take requests")
		})
	})
}

func TestCertificates_Restore(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := certified(t, testcluster.Options{Servers: 1, Clients: 2})[0]
		server, client := c.Nodes[0], c.Nodes[1]
		var old, backup bytes.Buffer
		testutil.NoError(t, server.SnapshotSave(t.Context(), &old))
		testutil.NoError(t, server.RevokeHost(t.Context(), "n2"))
		testutil.NoError(t, server.SnapshotRestore(t.Context(), &old))
		testutil.NoError(t, server.SnapshotSave(t.Context(), &backup))

		// The only server is lost. `berth init` makes a new cluster at its address, and then one at another.
		c.Stop(0)
		cfg := c.Config(0)
		cfg.DataDir, cfg.EncryptKey, cfg.Join.LAN, cfg.NodeName = t.TempDir(), "", nil, "new"
		fresh, err := hostcert.Found(hostcert.Identity{Node: "new", Datacenter: "dc1", Server: true}, gossip.NewKey())
		testutil.NoError(t, err)
		testutil.NoError(t, fresh.Save(cfg.DataDir))
		c.Start(0)
		refused := func() bool { return strings.Contains(fmt.Sprint(client.Problems()), "does not take the host's") }
		settles(t, func() error { return holds(refused(), "the finding") })
		c.Stop(0)
		settles(t, func() error { return holds(!refused(), "the end of the finding") })
		c.Readdress(0)
		cfg.DataDir, cfg.Join.LAN = t.TempDir(), nil
		testutil.NoError(t, fresh.Save(cfg.DataDir))
		c.Start(0)
		if _, err := client.Join([]string{server.IP}, false); err == nil {
			t.Error("the client has joined a foreign cluster")
		}
		// An edit must not overwrite the snapshot's roster before the server has read it. The cluster has no data, since
		// with data and a second host it would take only the snapshot's data.
		settles(t, func() error { return holds(server.Leader() != "", "a leader") })
		enrolling, stop := context.WithCancel(t.Context())
		var edits sync.WaitGroup
		edits.Go(func() {
			for i := 0; i < 100 && enrolling.Err() == nil; i++ { // an endless loop would stop the clock
				_, _ = server.CertifyHost(enrolling, hostcert.Identity{Node: "other", Datacenter: "dc1"}, hostcert.NewKey())
			}
		})
		settles(t, func() error { return server.SnapshotRestore(t.Context(), bytes.NewReader(backup.Bytes())) })
		stop()
		edits.Wait()
		settles(t, func() error { // the server takes the restored roster a moment after the restore has returned
			_, err := client.Join([]string{server.IP}, false)
			return err
		})
		settles(t, func() error { return client.RegisterOwn("web") })
		if _, listed := server.HostTrust().Roster.Named("dc1", "n2"); listed {
			t.Error("the restore of an older snapshot has undone a revocation")
		}
	})
}

// Both hosts still have the key of before the conversion in their configuration.
func TestCertificates_LostCredentialsNeverBringBackTheKey(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := certified(t, testcluster.Options{Servers: 2, Clients: 1})[0]
		testutil.NoError(t, store.NewCertificates(c.Nodes[0].Store).Rotate(t.Context()))
		for _, i := range []int{2, 1} {
			c.Stop(i)
			testutil.NoError(t, os.Remove(datadir.Credentials.In(c.Config(i).DataDir).Path))
		}
		wantFinding := func(text string) {
			t.Helper()
			settles(t, func() error { return holds(strings.Contains(fmt.Sprint(c.Nodes[2].Findings()), text), text) })
		}
		c.Start(2)
		wantFinding("has lost its certificate")

		// Without this server there is no leader to enrol it.
		s, err := store.New(*c.Config(1))
		testutil.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if err := s.Run(ctx); !errors.Is(err, store.ErrRejoin) {
			t.Fatalf("the server has not made itself a certificate: %v", err)
		}
		c.Start(1)
		settles(t, func() error { return c.Nodes[1].RegisterOwn("web") })
		settles(t, func() error {
			return holds(len(c.Nodes[0].HostTrust().Roster.Revoked) == 1, "the old key's revocation")
		})

		c.Stop(2)
		c.Config(2).DataDir, c.Config(2).SetUpByInit = t.TempDir(), true
		c.Start(2)
		wantFinding("has no certificate")
	})
}
