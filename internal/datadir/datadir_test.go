package datadir_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"berth/internal/datadir"
	"berth/internal/testkit/testutil"
	"berth/store"
)

// Layouts are files, separated by spaces, each with its content after an equals sign.
const (
	id             = "node-id=11111111-2222-3333-4444-555555555555"
	consulClient   = id + " serf/local.snapshot"
	consulBolt     = consulClient + " raft/peers.info raft/raft.db"
	consulWAL      = consulClient + " raft/peers.info raft/wal/wal-meta.db"
	consulSnapshot = " raft/snapshots/2-27-1/state.bin=\x81\xa9LastIndex"
	oldestStore    = id + "\n serf/local.snapshot raft/wal/wal-meta.db"
)

func create(t *testing.T, layout string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data[1]") // not to be taken for a pattern
	for file := range strings.SplitSeq(layout, " ") {
		name, content, _ := strings.Cut(file, "=")
		path := filepath.Join(dir, name)
		testutil.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		testutil.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	}
	return dir
}

func TestResolve(t *testing.T) {
	const inPlace, below = "", "berth.data"
	for name, c := range map[string]struct{ layout, server, client string }{
		"unrelated files":       {"lost+found/x berth host-upstreams.conf", inPlace, inPlace},
		"provisioned":           {id + " serf/local.keyring", inPlace, inPlace},
		"crash at first start":  {"lock=17\n", inPlace, inPlace},
		"oldest store":          {oldestStore + " lock=17\n", inPlace, inPlace},
		"oldest store, no lock": {oldestStore, inPlace, inPlace},
		"corrupt lock":          {"lock=x raft/record", inPlace, inPlace},
		"corrupt snapshot":      {"raft/record raft/snapshots/1/state.bin=x", inPlace, inPlace},

		"Consul, wal":           {consulWAL + consulSnapshot, below, below},
		"Consul, no snapshot":   {consulWAL, below, below},
		"Consul, no peers.info": {consulClient + " raft/wal/wal-meta.db", below, below},
		"Consul, boltdb":        {consulBolt, below, below},
		"Consul client":         {consulClient, below, below},
		"Consul with node_id":   {"serf/local.snapshot", below, below},
		"Consul removed":        {"berth.data/lock", below, below},

		"0.1.0 worked in Consul's": {consulBolt + " lock raft/wal/wal-meta.db", inPlace, inPlace},
		"0.1.0 client in Consul's": {consulClient + " services/journal", inPlace, inPlace},
		"0.1.0 failed in Consul's": {consulWAL + consulSnapshot + " lock", below, inPlace},
		"0.1.0 ran afterwards":     {consulBolt + " berth.data/lock raft/record", below, below},
	} {
		t.Run(name, func(t *testing.T) {
			dir := create(t, c.layout)
			for server, want := range map[bool]string{true: c.server, false: c.client} {
				got := dir
				for range 2 { // the daemon resolves, then each component
					var err error
					got, err = datadir.Resolve(got, server)
					testutil.NoError(t, err)
					testutil.Equal(t, got, filepath.Join(dir, want))
				}
			}
		})
	}
}

func openStore(t *testing.T, dir string) (*store.Store, error) {
	cfg := store.Config{Logger: testutil.Logger(t), NodeName: "n1", DataDir: dir, Server: true}
	cfg.Net.BindAddr, cfg.Net.ServerPort = "127.0.0.1", testutil.FreePort(t)
	cfg.Net.LANPort, cfg.Net.WANPort = testutil.FreePort(t), testutil.FreePort(t)
	return store.New(cfg)
}

func TestStore_RefusesOtherPrograms(t *testing.T) {
	for layout, owner := range map[string]string{
		"checkpoint-signature server/raft/raft.db": "Nomad",
		"client/state.db":                          "Nomad",
		id + " vault.db raft/raft.db":              "Vault",
		"core/_keyring":                            "Vault",
		"member/snap/db":                           "etcd",
		"lock queries.active":                      "Prometheus",
		"lock=mine":                                "another program",
		"raft/logs.dat":                            "another program",
	} {
		dir := create(t, layout)
		before, _ := os.ReadDir(dir)
		_, err := openStore(t, dir)
		if err == nil || !strings.Contains(err.Error(), "belongs to "+owner) {
			t.Errorf("%s: got %v, want a refusal that names %s", layout, err, owner)
		}
		after, _ := os.ReadDir(dir)
		testutil.Equal(t, after, before)
	}
}

func TestStore_WorksBelowConsul(t *testing.T) {
	dir := create(t, consulWAL)
	before, _ := os.ReadDir(dir)
	s, err := openStore(t, dir)
	testutil.NoError(t, err)
	s.Close()
	after, _ := os.ReadDir(dir)
	testutil.Equal(t, after[0].Name(), "berth.data")
	testutil.Equal(t, after[1:], before)
}
