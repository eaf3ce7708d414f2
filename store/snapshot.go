package store

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"berth"
	"berth/internal/join/clusterid"
	"berth/store/internal/snapshot"
	"berth/store/state"
)

// SnapshotSave writes an archive of this server's whole state.
func (s operations) SnapshotSave(_ context.Context, w io.Writer) error { return s.saveSnapshot(w, 0) }

// SaveBackup is SnapshotSave with a sequence number in the archive's metadata, which orders backups without a clock.
func SaveBackup(s *Store, w io.Writer, sequence int64) error { return s.saveSnapshot(w, sequence) }

func (s operations) saveSnapshot(w io.Writer, sequence int64) error {
	from := snapshot.Origin{Datacenter: s.cfg.Datacenter, Cluster: s.directory.Home.Origin(), Sequence: sequence}
	if id := s.directory.Home.ID(); clusterid.IsRecovered(id) {
		from.History = id
	}
	return snapshot.Save(w, s.dataDir.Path, s.state().Whole(), from, s.raft.SnapshotMeta)
}

// SnapshotState returns the state that SnapshotSave would write now.
func SnapshotState(s *Store) *state.Reader { return s.state().Whole() }

// VerifySnapshot checks an archive as SnapshotRestore does, except for whether a server has the memory and disk space for it.
func VerifySnapshot(r io.Reader) error { return snapshot.Verify(r) }

// SnapshotRestore replaces the whole state, on all servers, by the state of an archive. It runs on the leader, and checks the
// whole archive before it changes anything. The archive may be Consul's. Hosts' tokens and join tokens stay as they are.
func (s operations) SnapshotRestore(ctx context.Context, r io.Reader) error {
	if !s.leads() {
		return berth.ErrNotLeader
	}
	if !s.restoring.TryLock() {
		return berth.Rejected("another snapshot is being restored: try again when that has ended")
	}
	defer s.restoring.Unlock()
	target := snapshot.Target{Dir: s.dataDir.Path, Datacenter: s.cfg.Datacenter, State: s.state, Members: s.duties.Members}
	u, err := snapshot.Stage(r, target)
	if err != nil {
		return err
	}
	defer u.Close()
	if err := s.versions.MayRestore(ctx, u.State()); err != nil {
		return err
	}
	mode := cmp.Or(s.state().Read().ACLSettings().Mode, berth.ACLOff)
	if u.FromConsul() {
		s.duties.AwaitMembers()
	}
	return s.rosterServer.Restore(ctx, func() error {
		if err := u.Refresh(target); err != nil {
			return err
		}
		if err := s.raft.Restore(u.Index, u.Size, u.State()); err != nil {
			return fmt.Errorf("restore snapshot: %w", err)
		}
		s.log.Info("state restored from a snapshot by an operator", "index", u.Index)
		u.LogConversion(s.log)
		s.duties.SetMode(ctx, mode) // the snapshot may have another one
		s.duties.LookAgain()        // the restored catalog has other nodes
		return nil
	})
}
