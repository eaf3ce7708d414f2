package recoverer

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/join/recovery"
	"berth/store/fsm"
	"berth/store/gossip"
	"berth/store/internal/membership"
	"berth/store/internal/roster"
	"berth/store/internal/snapshot"
	"berth/store/internal/userdata"
	"berth/store/state"
)

const (
	peersFile = "peers.json"
	startPoll = 50 * time.Millisecond // while gossip starts
)

// keepRaft copies the raft files that peers.json is about to rewrite. One file leads to one copy, however often the
// agent starts.
func keepRaft(dataDir string) error {
	raft := filepath.Join(dataDir, datadir.Raft.Name)
	peers, err := os.Stat(filepath.Join(raft, peersFile))
	if err != nil {
		return nil
	}
	kept := filepath.Join(dataDir, recovery.KeptPrefix+peers.ModTime().UTC().Format("20060102T150405.000"))
	if _, err := os.Stat(kept); err == nil {
		return nil
	}
	partial := filepath.Join(dataDir, "scratch-recover")
	defer func() { _ = os.RemoveAll(partial) }() // the next start removes what is left
	copied := filepath.Join(partial, datadir.Raft.Name)
	if err := errors.Join(os.RemoveAll(partial), os.Mkdir(partial, 0o700), os.CopyFS(copied, os.DirFS(raft))); err != nil {
		return err
	}
	return errors.Join(os.Remove(filepath.Join(copied, peersFile)), os.Rename(partial, kept))
}

// stage checks an archive as a restore into an empty cluster would.
func stage(r io.Reader, dir string) (*snapshot.Staged, error) {
	empty := state.New(nil)
	return snapshot.Stage(r, snapshot.Target{
		Dir: dir, State: func() *state.Store { return empty }, Members: func() []berth.Member { return nil },
	})
}

// lostWrites exceeds what a cluster writes between two backups. Indexes go on that much higher, so that none which a
// program has seen comes to mean something else.
const lostWrites = 1 << 24

// seed makes the backup that `berth recover` has left the state of an empty server.
func seed(c Config) (seeded bool, err error) {
	path := c.DataDir.Join(datadir.Recovery.Name)
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	defer func() { _ = f.Close() }()
	staged, err := stage(f, c.DataDir.Path)
	if err == nil {
		defer staged.Close()
		err = c.Raft.Seed(c.DataDir.ClusterID(c.Logger), staged.Index+lostWrites, staged.State())
	}
	if err != nil {
		return false, fmt.Errorf("recover from %s: %w: run `berth recover FILE` again", path, err)
	}
	c.Logger.Warn("this server starts alone, from a backup", "cluster_id", c.Raft.ClusterID())
	return true, os.Remove(path)
}

// callHosts joins the agents in the backup's catalog. A roster from before 0.4.0 lacks their addresses, and a cluster
// without host certificates has none.
func (a *Agent) callHosts(ctx context.Context) {
	var addrs []string
	for _, n := range membership.AgentNodes(a.cfg.State().Read()) {
		addrs = append(addrs, n.Address)
	}
	for {
		_, err := a.cfg.Directory.LAN.Join(ctx, addrs) // the command names those that are not back
		if !errors.Is(err, gossip.ErrNotRunning) || backoff.Sleep(ctx, startPoll) != nil {
			return
		}
	}
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// ReadBackup checks an archive, and describes it.
func ReadBackup(content []byte) (*recovery.Backup, error) {
	staged, err := stage(bytes.NewReader(content), "")
	if err != nil {
		return nil, err
	}
	defer staged.Close()
	if staged.FromConsul() {
		return nil, errors.New("this is a snapshot of Consul: run `berth init`, and then `berth snapshot restore FILE`")
	}
	st, err := fsm.Read(staged.State(), nil)
	if err != nil {
		return nil, err
	}
	r, meta := st.Read(), staged.Meta
	b := &recovery.Backup{
		Archive: content, Datacenter: meta.Datacenter, Cluster: meta.Cluster, Time: meta.Time(), Index: meta.Index,
		History: meta.History, Rows: userdata.Server{Datacenter: meta.Datacenter}.Inventory(r),
		ACLMode: cmp.Or(r.ACLSettings().Mode, berth.ACLOff),
	}
	for _, n := range membership.AgentNodes(r) {
		b.Hosts, b.Datacenter = append(b.Hosts, n.Address), cmp.Or(b.Datacenter, n.Datacenter)
	}
	_, servers := r.Service(nil, berth.ConsulServiceName)
	for _, srv := range servers {
		b.OnServers = append(b.OnServers, r.NodeNamed(srv.Node.Name).Services...)
	}
	if b.Datacenter == "" {
		return nil, errors.New("this snapshot is of a cluster that had only just started: use a later one")
	}
	b.Primary = cmp.Or(r.ACLSettings().Source, b.Datacenter)
	if b.Roster, err = roster.In(r); b.Roster != nil {
		b.Primary = cmp.Or(b.Roster.Primary, b.Primary)
	}
	return b, err
}
