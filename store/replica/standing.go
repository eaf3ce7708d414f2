package replica

import (
	"sync/atomic"

	"berth/internal/signal"
)

// standing says whether the replica can stand in for the leader. See package readindex.
type standing struct {
	index     atomic.Uint64
	advanced  signal.Broadcast
	disturbed signal.Broadcast
}

// CatalogIndex is that of the state, once onChange has seen it. It is 0 unless the replica follows a current server
// and has exact indexes.
func (r *Replica) CatalogIndex() uint64 { return r.standing.index.Load() }

// Advanced returns a channel that is closed when CatalogIndex changes.
func (r *Replica) Advanced() <-chan struct{} { return r.standing.advanced.Wait() }

// Disturbed returns a channel that is closed when CatalogIndex becomes 0.
func (r *Replica) Disturbed() <-chan struct{} { return r.standing.disturbed.Wait() }

func (s *standing) set(index uint64) {
	if s.index.Swap(index) == index {
		return
	}
	if index == 0 {
		s.disturbed.Fire()
	}
	s.advanced.Fire()
}

// updateStanding is called after each frame.
func (f *follower) updateStanding() {
	var index uint64
	if now := f.r.State().Read(); f.live && !f.stale && now.HasExactIndexes() {
		index = now.CatalogIndex()
	}
	f.r.standing.set(index)
}
