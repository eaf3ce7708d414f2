package store_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
	"berth/store/transport"
)

func TestIsolated_ClosedToOthers(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 2, Configure: func(i int, cfg *store.Config) {
			cfg.Isolated, cfg.BootstrapExpect, cfg.Join.LAN, cfg.Gossip.TakeClear = i == 0, 1, nil, true
		}})
		dial := func(ctx context.Context, addr string) (net.Conn, error) { return testcluster.Dial(ctx, "tcp", addr) }
		plain := transport.New(transport.Config{Logger: testutil.Logger(t), Dial: dial})
		defer plain.Close()
		for i, n := range c.Nodes {
			testutil.Eventually(t, 10*time.Second, 20*time.Millisecond, func() error { return put(n, "k") })
			req, _ := http.NewRequest(http.MethodGet, "http://"+n.Addr()+"/internal/store/who", nil)
			resp, err := plain.RoundTrip(req)
			if err == nil {
				resp.Body.Close()
			}
			testutil.Equal(t, err != nil, i == 0)
		}
		for i, n := range c.Nodes {
			for _, wan := range []bool{false, true} {
				joined, _ := n.Join([]string{c.Nodes[1-i].IP}, wan)
				testutil.Equal(t, joined, 0)
			}
		}
		c.Stop(1) // its state is that of another cluster
	})
}

func TestIsolated_RefusedForAServerWithClients(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1, Disk: true})
		c.WaitLeader(10 * time.Second)
		testutil.NoError(t, c.Nodes[1].RegisterOwn("web"))
		c.Stop(1)
		c.Stop(0)
		c.Config(0).Isolated = true
		s, err := store.New(*c.Config(0))
		testutil.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := s.Run(ctx); !strings.Contains(fmt.Sprint(err), "one of 2 agents") {
			t.Errorf("got %v", err)
		}
	})
}

func TestIsolated_WithoutItsCertificateAHostOfInitMeetsNobody(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		configure := func(i int, cfg *store.Config) {
			if cfg.SetUpByInit = i > 0; cfg.Server {
				cfg.BootstrapExpect, cfg.Join.LAN = 1, nil
			}
		}
		c := testcluster.New(t, testcluster.Options{Servers: 2, Clients: 1, Disk: true, Configure: configure})
		settles(t, func() error { return put(c.Nodes[0], "k") })
		for _, n := range c.Nodes[1:] {
			_, err := n.Join([]string{c.Nodes[0].IP}, false)
			refusedWith(t, err, "berth init -join TOKEN")
			joined, _ := c.Nodes[0].Join([]string{n.IP}, false)
			testutil.Equal(t, joined, 0)
			testutil.Equal(t, n.Stats()["consul"]["cluster_id"], "")
		}
		c.Stop(1)
		c.Stop(2)
	})
}
