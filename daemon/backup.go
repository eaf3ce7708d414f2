package daemon

import (
	"context"
	"io"
	"time"

	"berth/daemon/internal/backup"
	"berth/daemon/internal/gcpace"
	"berth/store"
	"berth/store/archive"
	"berth/store/fsm"
)

// backupSource is this server's own state. Each server saves its own, so that the backups outlive
// any one host.
type backupSource struct{ store *store.Store }

func (b backupSource) ClusterID() (string, error) {
	if !inTouch(b.store) {
		return "", backup.ErrNotCurrent
	}
	if _, err := b.store.AutopilotHealth(); err != nil && b.store.Leader() == b.store.Addr() {
		return "", backup.ErrNotCurrent // elected, but the log is not applied yet
	}
	return b.store.Stats()["consul"]["cluster_id"], nil
}

func (b backupSource) Save(ctx context.Context, w io.Writer) error {
	return b.store.SnapshotSave(ctx, w)
}

func (backupSource) Verify(r io.Reader) error {
	defer gcpace.Tighten()() // decoding leaves garbage for each row
	_, err := archive.Read(r, func(state io.Reader, _ int64) error {
		return fsm.Verify(state, time.Now())
	})
	return err
}
