package consensus

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// Seed makes an empty server the only voter of a cluster whose state at index is given. A server that has a log or a
// snapshot stays as it is, so a start after a crash may repeat the call. Call it between Open and Start.
func (l *Log) Seed(clusterID string, index uint64, state io.Reader) error {
	if has, err := raft.HasExistingState(l.logs, l.stable, l.snaps); has || err != nil {
		return err
	}
	l.identity.mu.Lock()
	defer l.identity.mu.Unlock()
	if err := errors.Join(l.disk.complete(), l.storeClusterID(cmp.Or(clusterID, rand.Text()))); err != nil {
		return err
	}
	self := raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(l.opt.ID), Address: raft.ServerAddress(l.opt.Addr)}
	_, encoder := raft.NewInmemTransport(self.Address) // of the addresses in a snapshot's metadata
	sink, err := l.snaps.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{Servers: []raft.Server{self}}, index, encoder)
	if err != nil {
		return fmt.Errorf("create the first snapshot: %w", err)
	}
	if _, err := io.Copy(sink, state); err != nil {
		return errors.Join(fmt.Errorf("write the first snapshot: %w", err), sink.Cancel())
	}
	return sink.Close()
}
