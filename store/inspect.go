package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/datadir"
	"berth/internal/join/clusterid"
	"berth/internal/join/enroll"
	"berth/internal/signal"
	"berth/store/gossip"
	"berth/store/internal/storedir"
)

const inspectTimeout = time.Minute

// Inspect describes the data directory of a stopped agent, and changes nothing there. Only raft
// can tell what its log holds, so a server that reaches nobody runs on a copy for a moment.
// Of cfg it uses DataDir, NodeName, NodeID, Datacenter and ACL.
func Inspect(ctx context.Context, cfg Config) (enroll.Status, error) {
	log := slog.New(slog.DiscardHandler)
	original := storedir.Dir{Path: cfg.DataDir}
	if _, err := os.Stat(original.Join("raft")); errors.Is(err, fs.ErrNotExist) {
		id := original.ClusterID(log)
		return enroll.Status{Cluster: clusterid.Origin(id), History: id}, nil
	}
	dir, err := os.MkdirTemp(cfg.DataDir, "scratch-")
	if err != nil {
		return enroll.Status{}, err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(filepath.Join(dir, "raft"), os.DirFS(original.Join("raft"))); err != nil {
		return enroll.Status{}, err
	}
	if id, err := os.ReadFile(original.Join(datadir.NodeID.Name)); err == nil {
		if err := os.WriteFile(filepath.Join(dir, datadir.NodeID.Name), id, 0o600); err != nil {
			return enroll.Status{}, err
		}
	}
	s, srv, err := open(Config{
		Logger: log, DataDir: dir, Server: true,
		NodeName: cfg.NodeName, NodeID: cfg.NodeID, Datacenter: cfg.Datacenter, ACL: cfg.ACL,
		Net:    NetConfig{BindAddr: "127.0.0.1", WANPort: -1, Drop: func(string) bool { return true }},
		Limits: Limits{Handshake: 100 * time.Millisecond}, // the stop waits for dials to its old address
		// A key of its own keeps other programs on this host away from the copy.
		EncryptKey: gossip.NewKey(),
	})
	if err != nil {
		return enroll.Status{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	var runErr error
	stop := signal.Start(ctx, func(ctx context.Context) {
		defer cancel()
		runErr = s.Run(ctx)
	})
	out, err := srv.describeSettled(ctx)
	stop()
	if err != nil {
		return out, fmt.Errorf("read the raft log: %w", errors.Join(err, runErr))
	}
	return out, nil
}

// agentsInCatalog names the other agents that have not left. Gossip's own file cannot tell those
// from failed ones.
func (s *server) agentsInCatalog() (names []string) {
	_, checks := s.state().Read().StateChecks(nil, berth.StatusAny)
	for _, c := range checks {
		if c.CheckID == berth.NodeHealthCheckID && !strings.EqualFold(c.Node, s.cfg.NodeName) {
			names = append(names, c.Node)
		}
	}
	return names
}

// describeSettled waits until a lone server has applied its whole log.
func (s *server) describeSettled(ctx context.Context) (enroll.Status, error) {
	for {
		out := enroll.Status{Server: true}
		if s.describeRaft(&out); !out.Starting {
			out.History = s.raft.ClusterID()
			out.Cluster = clusterid.Origin(out.History)
			if out.Voter && out.Peers == 0 {
				out.Members = s.agentsInCatalog()
			}
			return out, nil
		}
		if err := backoff.Sleep(ctx, 20*time.Millisecond); err != nil {
			return enroll.Status{}, err
		}
	}
}
