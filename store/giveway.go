package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/store/internal/lineage"
)

// ErrRejoin ends Run on a server that has moved its raft files aside: a lone one without user data
// that has met another cluster, or one whose committed entries the leader has contradicted. Call New
// and Run again, and it joins that cluster. It also ends Run on a host that had left, and is told to join.
var ErrRejoin = errors.New("this server starts again to join another cluster")

// formerRaft begins the names of raft directories that were moved aside.
const formerRaft = "raft.before-join-"

// giveWay ends Run, so that this server can join the cluster of another one.
func (s *server) giveWay(to lineage.Server) {
	select {
	case s.successor <- to:
	default:
	}
}

// awaitRestart returns ErrRejoin when this server has to give up its history.
func (s *server) awaitRestart(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-s.diverged:
		return ErrRejoin
	case to := <-s.successor:
		s.log.Info("this lone server holds no user data, and joins the cluster of another server",
			"server", to.Name, "cluster_id", to.Cluster)
		s.givingWay.Store(&to)
		return ErrRejoin
	}
}

// moveRaftAside is the last step of giving way. Raft has stopped, so no write can be acknowledged
// between the check and the move.
func (s *server) moveRaftAside() error {
	if !s.ownLineage().Disposable() {
		s.log.Warn("this server has just received data, and keeps its files")
		return nil
	}
	kept := s.dir.join(formerRaft + time.Now().UTC().Format("20060102T150405.000"))
	if err := os.Rename(s.dir.join("raft"), kept); err != nil {
		return fmt.Errorf("join another cluster: %w: empty %s by hand, and start again",
			err, s.dir.join("raft"))
	}
	s.log.Info("the raft files were moved aside; they are no longer needed", "dir", kept)
	if err := s.storeHome(s.givingWay.Load().Cluster); err != nil {
		s.log.Warn("store the ID of the cluster to join", "err", err)
	}
	return disk.SyncDir(s.dir.path)
}

// recallChoice reads which cluster this server has just given way to. Another leader may still have
// it in its raft configuration, and must not claim it first.
func (s *server) recallChoice() {
	info, err := os.Stat(s.dir.join(datadir.ClusterID.Name))
	if err == nil && s.gaveWay() && time.Since(info.ModTime()) < foundClusterWait {
		s.chosen = s.storedHome()
	}
}

// joining returns that cluster's ID, but not for ever: the cluster may be gone.
func (s *server) joining() string {
	if time.Since(s.born) > foundClusterWait {
		return ""
	}
	return s.chosen
}

// gaveWay reports whether this server has ever moved its files aside to join a cluster.
func (s *server) gaveWay() bool {
	files, _ := os.ReadDir(s.dir.path) // none in memory
	return slices.ContainsFunc(files, func(f os.DirEntry) bool {
		return strings.HasPrefix(f.Name(), formerRaft)
	})
}
