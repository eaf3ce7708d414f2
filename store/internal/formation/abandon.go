package formation

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"berth/internal/datadir"
	"berth/internal/datadir/disk"
	"berth/internal/join/clusterid"
	"berth/store/internal/membership"
	"berth/store/internal/rafthistory"
	"berth/store/member"
)

// formerRaft begins the names of raft directories that were moved aside.
const formerRaft = "raft.before-join-"

// abandonHistory restarts this server without its raft log, so that it can join the cluster of another server.
func (s *Formation) abandonHistory(to rafthistory.Server) {
	select {
	case s.successor <- to:
	default:
	}
}

// awaitRestart returns membership.ErrRejoin when this server has to give up its history.
func (s *Formation) awaitRestart(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-s.diverged:
		return membership.ErrRejoin
	case to := <-s.successor:
		s.log.Info("this lone server holds no user data, and joins the cluster of another server",
			"server", to.Name, "cluster_id", to.Cluster)
		s.abandoningFor.Store(&to)
		return membership.ErrRejoin
	}
}

// moveRaftAside is the last step of abandonHistory. Raft has stopped, so no write can be acknowledged
// between the check and the move.
func (s *Formation) moveRaftAside() error {
	if !s.ownHistory().Disposable() {
		s.log.Warn("this server has just received data, and keeps its files")
		return nil
	}
	kept := s.cfg.DataDir.Join(formerRaft + time.Now().UTC().Format("20060102T150405.000"))
	if err := os.Rename(s.cfg.DataDir.Join("raft"), kept); err != nil {
		return fmt.Errorf("join another cluster: %w: empty %s by hand, and start again",
			err, s.cfg.DataDir.Join("raft"))
	}
	s.log.Info("the raft files were moved aside; they are no longer needed", "dir", kept)
	if err := s.cfg.DataDir.SaveClusterID(s.abandoningFor.Load().Cluster); err != nil {
		s.log.Warn("store the ID of the cluster to join", "err", err)
	}
	return disk.SyncDir(s.cfg.DataDir.Path)
}

// recallChoice reads which cluster this server has abandoned its history for, or has been told to join by `berth init`. Another leader
// may still have it in its raft configuration, and must not claim it first.
func (s *Formation) recallChoice() {
	if info, err := os.Stat(s.cfg.DataDir.Join(datadir.ClusterID.Name)); err == nil {
		s.chosen = s.cfg.DataDir.ClusterID(s.log)
		s.justAbandoned = s.hasAbandoned() && time.Since(info.ModTime()).Abs() < foundClusterWait
	}
}

// forgetChoice keeps a later loss of the raft files from leading this server back to a cluster that it has left since.
func (s *Formation) forgetChoice() {
	if s.chosen != "" {
		_ = s.cfg.DataDir.SaveClusterID("") // else at the next start
	}
}

// joining returns the only cluster that may claim this server while it is empty, or "" for any. That is the chosen one, but
// not for ever, since it may be gone. Or it is a recovery, whose old half may still have a leader.
func (s *Formation) joining() string {
	servers, latest := s.cfg.Directory.OtherServers(), ""
	sees := func(r clusterid.Relation) bool {
		return slices.ContainsFunc(servers, func(srv member.Server) bool {
			return srv.Cluster != "" && clusterid.Relate(s.chosen, srv.Cluster) == r
		})
	}
	waits := time.Since(s.born) <= foundClusterWait && (s.justAbandoned || sees(clusterid.Forked))
	if s.chosen != "" && (waits || sees(clusterid.Same)) {
		return s.chosen
	}
	for _, srv := range servers {
		supersedes := func(old member.Server) bool { return clusterid.Supersedes(srv.Cluster, old.Cluster) }
		if slices.ContainsFunc(servers, supersedes) && (latest == "" || clusterid.Supersedes(srv.Cluster, latest)) {
			latest = srv.Cluster
		}
	}
	return latest
}

// hasAbandoned reports whether this server has ever moved its files aside to join a cluster.
func (s *Formation) hasAbandoned() bool {
	files, _ := os.ReadDir(s.cfg.DataDir.Path) // none in memory
	return slices.ContainsFunc(files, func(f os.DirEntry) bool {
		return strings.HasPrefix(f.Name(), formerRaft)
	})
}
