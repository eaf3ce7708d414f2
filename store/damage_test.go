package store_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/datadir/sealed"
	"berth/internal/testkit/testcluster"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// flips calls f for each bit of a file, changed, and puts the file back.
func flips(t *testing.T, file string, every int, f func(what string)) {
	t.Helper()
	good, err := os.ReadFile(file)
	testutil.NoError(t, err)
	for i := 0; i < 8*len(good); i += every {
		b := bytes.Clone(good)
		b[i/8] ^= 1 << (i % 8)
		testutil.NoError(t, os.WriteFile(file, b, 0o600))
		f(fmt.Sprintf("bit %d of %s", i, filepath.Base(file)))
	}
	testutil.NoError(t, os.WriteFile(file, good, 0o600))
}

func TestDamage_NodeID(t *testing.T) {
	testutil.Long(t)
	cfg := serverConfig(t, t.TempDir())
	cfg.Server, cfg.BootstrapExpect = false, 0
	id := func() (string, error) {
		s, err := store.New(cfg)
		if err != nil {
			return "", err
		}
		defer s.Close()
		return s.ID(), nil
	}
	want, err := id()
	testutil.NoError(t, err)
	file := filepath.Join(cfg.DataDir, "node-id")
	check := func(what string) {
		if got, err := id(); err != nil || got != want {
			t.Errorf("%s: %q, %v", what, got, err)
		}
	}
	flips(t, file, 1, check)
	flips(t, file+sealed.Suffix, 1, check)
	testutil.NoError(t, os.WriteFile(file, make([]byte, 37), 0o600))
	if _, err := id(); err == nil || !strings.Contains(err.Error(), file+" is damaged") || !strings.Contains(err.Error(), "set node_id") {
		t.Errorf("a lost file: %v", err)
	}
}

// A host that starts from its copy of the catalog answers with what was in it, or not at all.
func TestDamage_Replica(t *testing.T) {
	t.Parallel()
	testcluster.Simulate(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Servers: 1, Clients: 1, Disk: true})
		c.WaitLeader(10 * time.Second)
		for i := range 20 {
			testutil.NoError(t, c.Nodes[0].Register(context.Background(), &berth.Registration{Node: fmt.Sprint("host", i), Address: fmt.Sprint("10.0.0.", i),
				Service: &berth.ServiceInstance{ID: "web", Name: "web", Port: 8000 + i}}))
		}
		testutil.Eventually(t, 10*time.Second, 10*time.Millisecond, func() error {
			if n := len(c.Nodes[1].View().Service("web")); n != 20 {
				return fmt.Errorf("%d instances", n)
			}
			return nil
		})
		c.Stop(1)
		cfg := *c.Config(1)
		cfg.Logger, cfg.Join.LAN, cfg.Join.WAN = testutil.Logger(t), nil, nil
		seen, empty := 0, 0
		flips(t, filepath.Join(cfg.DataDir, "replica.snapshot"), 331, func(what string) {
			s, err := store.New(cfg)
			testutil.NoError(t, err)
			defer s.Close()
			seen++
			got := s.View().Service("web")
			if len(got) == 0 && !s.View().Synced() {
				empty++
				return
			}
			for i, e := range got {
				if len(got) != 20 || e.Node.Address != fmt.Sprint("10.0.0.", strings.TrimPrefix(e.Node.Name, "host")) || e.Service.Port < 8000 || e.Service.Port > 8019 {
					t.Fatalf("%s: %d instances, number %d is %+v at %s", what, len(got), i, *e.Service, e.Node.Address)
				}
			}
		})
		t.Logf("%d damaged copies, %d not used", seen, empty)
	})
}

// Gossip's file of members has no checksums: a wrong line only means one member less to try.
func TestDamage_KnownMembers(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, stop := run(t, serverConfig(t, dir))
	waitLeader(t, s)
	testutil.NoError(t, put(s, "mine"))
	stop()
	file := filepath.Join(dir, "serf", "local.snapshot")
	flips(t, file, 17, func(what string) {
		s, stop := run(t, serverConfig(t, dir))
		waitLeader(t, s)
		testutil.Eventually(t, 5*time.Second, time.Millisecond, func() error {
			if n := len(s.Members(false)); n != 1 {
				return fmt.Errorf("%s: %d members", what, n)
			}
			return nil
		})
		wantKey(t, s, "mine")
		stop()
	})
}

// peers.json is written by hand, and used once: what is wrong in it is named, and it stays there.
func TestDamage_PeersFile(t *testing.T) {
	testutil.Long(t)
	dir := t.TempDir()
	s, stop := run(t, serverConfig(t, dir))
	waitLeader(t, s)
	testutil.NoError(t, put(s, "mine"))
	stop()
	file := filepath.Join(dir, "raft", "peers.json")
	testutil.NoError(t, os.WriteFile(file, fmt.Appendf(nil, `[{"id": %q, "address": %q}]`, s.ID(), s.Addr()), 0o600))
	flips(t, file, 29, func(what string) {
		s, err := store.New(serverConfig(t, dir))
		testutil.NoError(t, err)
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		done := make(chan error, 1)
		go func() { done <- s.Run(ctx) }()
		testutil.Eventually(t, 10*time.Second, time.Millisecond, func() error {
			select {
			case err := <-done:
				if err == nil || !strings.Contains(err.Error(), file) {
					t.Fatalf("%s: %v", what, err)
				}
				s.Close()
				done <- nil
				return nil
			default:
			}
			if s.Leader() == "" {
				return fmt.Errorf("%s: neither a leader nor an error", what)
			}
			return nil
		})
		cancel()
		testutil.NoError(t, <-done)
	})
	s, _ = run(t, serverConfig(t, dir))
	waitLeader(t, s)
	wantKey(t, s, "mine")
}
