package consensus

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"berth/internal/backoff"
	"berth/internal/signal"
)

// Raft compacts its log by the number of entries, whatever their size. This file adds a limit in bytes.

// trimAgain is the pause while something keeps the log above its limit.
const trimAgain = 10 * time.Second

// backlogFactor times the snapshot's size is the most log that is kept for a follower. Beyond that, a new snapshot is the
// quicker way for it.
const backlogFactor = 8

// keepTrimmed trims the log at the start, and whenever its list of files has changed, until ctx ends.
func (l *Log) keepTrimmed(ctx context.Context) {
	retry := backoff.Backoff{Min: trimAgain, Max: 10 * time.Minute}
	for l.disk != nil && ctx.Err() == nil {
		settings := l.settings()
		done, err := l.trim(ctx, settings)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			l.log.Warn("the raft log cannot be trimmed; trying again", "err", err)
			_ = backoff.SleepOr(ctx, retry.Next(), l.disk.rec.filesChanged)
			continue
		case settings.HasInterval:
			_ = backoff.SleepOr(ctx, settings.SnapshotInterval, l.tuning.changed)
		case done:
			signal.Await(ctx, l.disk.rec.filesChanged)
		default:
			_ = backoff.SleepOr(ctx, trimAgain, l.disk.rec.filesChanged)
		}
		retry.Reset()
	}
}

// trim removes the files that exceed TrailingBytes, after a snapshot if need be. It reports whether all of them are gone.
func (l *Log) trim(ctx context.Context, s Settings) (done bool, err error) {
	var stateSize int64
	if all, _ := l.snaps.List(); len(all) > 0 {
		stateSize = all[0].Size
	}
	// The log may be as large as the state, so that snapshots never cost more writes than the log does.
	r, excess := l.raft.Load(), l.disk.excess(max(s.TrailingBytes, stateSize))
	if excess == 0 || s.TrailingBytes == 0 {
		return true, nil
	}
	if r == nil {
		return false, nil
	}
	backlogFrom := l.disk.excess(backlogFactor*stateSize) + 1
	needed := func() uint64 { return max(l.neededFrom(), backlogFrom) }
	keepFrom := min(excess+1, needed())
	if last := r.LastIndex(); s.HasTrailingLogs {
		keepFrom = min(keepFrom, last-min(last, s.TrailingLogs))
	}
	if l.disk.snaps.newestIndex() < keepFrom && r.AppliedIndex() >= keepFrom && !s.HasThreshold {
		if err := l.snapshot(ctx); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
			return false, err
		}
	}
	upTo := l.disk.lastFileBefore(min(keepFrom, l.disk.snaps.newestIndex(), needed()))
	if upTo > 0 { // not by storage.DeleteRange, which could take this for the end of a log that raft has just emptied
		l.cache.forget(1, upTo)
		err = l.disk.write(func(w *wal.WAL) error { return w.DeleteRange(1, upTo) })
	}
	return upTo == excess, err
}

// trimMemory replaces a lone server's log in memory by a snapshot. The next one is due after writes of its size plus cacheBytes.
func (l *Log) trimMemory() {
	l.untrimmed.Store(0)
	if s := l.settings(); s.HasThreshold || s.HasInterval || s.HasTrailingLogs || !l.Alone() {
		return
	}
	l.restoring.Lock() // there is only one snapshot in memory, and a restore needs its own
	defer l.restoring.Unlock()
	taken := l.raft.Load().Snapshot()
	if l.wait(taken) != nil {
		return // raft has logged it
	}
	first, _ := l.logs.FirstIndex() // memory does not fail
	if meta, _, err := taken.Open(); err == nil && first > 0 {
		l.untrimmed.Add(-meta.Size)
		_ = l.logs.DeleteRange(first, meta.Index-1)
	}
}

// snapshot does not outlast ctx, because raft may be waiting for a failed disk until Stop.
func (l *Log) snapshot(ctx context.Context) error {
	result := make(chan error, 1)
	go func() { result <- l.wait(l.raft.Load().Snapshot()) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// excess returns the last index of the files that lie before the newest keep bytes of full files, or 0.
func (d *storage) excess(keep int64) uint64 {
	f, _ := d.rec.now()
	for _, file := range slices.Backward(f.Log.Segments[:max(0, len(f.Log.Segments)-1)]) {
		if keep <= 0 {
			return file.MaxIndex
		}
		keep -= int64(file.SizeLimit)
	}
	return 0
}

// lastFileBefore returns the last index of the newest full file that ends before an entry, or 0.
func (d *storage) lastFileBefore(index uint64) (last uint64) {
	f, _ := d.rec.now()
	for _, file := range f.Log.Segments {
		if file.MaxIndex < index {
			last = max(last, file.MaxIndex)
		}
	}
	return last
}
