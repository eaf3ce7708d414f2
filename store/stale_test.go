package store_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"berth"
	"berth/internal/signal"
	"berth/internal/testkit/memnet"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
)

// raft goes on storing entries and answering heartbeats while the state machine is stuck.
func TestStuckApply_CountsAsLag(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		var blocked atomic.Int32
		gates := map[string]*signal.Mutex{}
		c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1,
			Handler: func(n *testcluster.Node) http.Handler {
				gate := new(signal.Mutex)
				gates[n.Name] = gate
				n.OnChange(func([]berth.Change) {
					if !gate.TryLock() {
						blocked.Add(1)
						gate.Lock()
					}
					defer gate.Unlock()
				})
				return nil
			},
		})
		c.WaitVoters(3, 30*time.Second)
		lead := c.WaitLeader(30 * time.Second)
		client, stuck := c.Nodes[3], []*testcluster.Node{c.Nodes[(lead+1)%3], c.Nodes[(lead+2)%3]}
		eventually := func(f func() error) {
			t.Helper()
			testutil.Eventually(t, 30*time.Second, 20*time.Millisecond, f)
		}
		for _, n := range stuck {
			gates[n.Name].Lock()
			defer gates[n.Name].Unlock()
		}
		// The batch in which a server gets stuck is still published, so it takes a second write.
		// Many more would fill raft's queue for the state machine, and cost the quorum.
		eventually(func() error { return client.RegisterOwn("first") })
		eventually(func() error {
			if n := blocked.Load(); int(n) < len(stuck) {
				return fmt.Errorf("%d servers are stuck", n)
			}
			return nil
		})
		eventually(func() error { return client.RegisterOwn("second") })
		for _, n := range stuck {
			eventually(func() error {
				if got := fmt.Sprint(n.Problems()); !strings.Contains(got, "this server ") {
					return fmt.Errorf("%s reports %s", n.Name, got)
				}
				return nil
			})
		}
		eventually(func() error {
			if len(client.View().Service("second")) == 0 {
				return errors.New("the client is not current")
			}
			return nil
		})
	})
}

func TestRelay_KeepsTheGuard(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 3, Clients: 1})
		c.WaitVoters(3, 30*time.Second)
		client := c.Nodes[3]
		c.Partition(3, c.WaitLeader(30*time.Second))
		testutil.Eventually(t, 30*time.Second, 20*time.Millisecond, func() error {
			if err := client.RegisterOwn("web"); err != nil {
				return err
			}
			err := client.Register(t.Context(), &berth.Registration{Node: "other", Address: "10.0.0.1"})
			if err == nil {
				t.Fatal("a client agent wrote about another node")
			}
			if !strings.Contains(err.Error(), `agent "n3" may not write for "other"`) {
				return err
			}
			return nil
		})
	})
}

func TestStale_WorksAtTheSurvivorOfTwoServers(t *testing.T) {
	for _, leads := range []bool{false, true} {
		for name, fault := range map[string]func(*testcluster.Cluster, int){
			"keeps running": func(*testcluster.Cluster, int) {},
			"restarts":      (*testcluster.Cluster).Restart,
			"crashes":       func(c *testcluster.Cluster, i int) { c.Kill(i); c.Start(i) },
		} {
			t.Run(fmt.Sprint(name, ", led: ", leads), func(t *testing.T) {
				t.Parallel()
				testcluster.Simulate(t, func(t *testing.T) {
					c := testcluster.New(t, testcluster.Options{Servers: 2, Disk: true})
					survivor := c.WaitLeader(30 * time.Second)
					settles(t, func() error { return put(c.Nodes[survivor], "kept") })
					if !leads {
						survivor = 1 - survivor
					}
					time.Sleep(time.Second)
					wiped := 1 - survivor
					c.Kill(wiped)
					c.Config(wiped).DataDir = t.TempDir()
					c.Start(wiped)
					defer c.Stop(wiped)
					fault(c, survivor)
					<-c.Nodes[survivor].Loaded()
					for range 20 {
						time.Sleep(2 * time.Second)
						w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/v1/kv/kept?stale", nil)
						if c.Nodes[survivor].Forward(w, r, berth.Route{Stale: true, Servers: true}) {
							t.Fatalf("the survivor has not served the read: %s", w.Body)
						}
					}
				})
			})
		}
	}
}

// Gossip lists all servers as alive, since the one that the client reaches vouches for the others.
func TestClient_FindsItsOnlyReachableServer(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		const servers, client = 5, 5
		c := testcluster.New(t, testcluster.Options{Servers: servers, Clients: 1})
		c.WaitVoters(servers, time.Minute)
		for only := range servers {
			c.Stop(client)
			c.Heal()
			for i := range servers {
				if i != only {
					c.Impair(c.Nodes[client], c.Nodes[i], memnet.Link{Refuse: true})
				}
			}
			name := fmt.Sprint("web-", only)
			testutil.NoError(t, c.Nodes[only].RegisterOwn(name))
			c.Config(client).Join.LAN = []string{fmt.Sprintf("%s:%d", c.Nodes[only].IP, testcluster.LANPort)}
			c.Start(client)
			testutil.Eventually(t, time.Second, 20*time.Millisecond, func() error {
				if len(c.Nodes[client].View().Service(name)) == 0 {
					return fmt.Errorf("the client does not follow server %d", only)
				}
				return nil
			})
		}
	})
}
