package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"syscall"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"

	"berth/internal/datadir/disk"
)

// openLog opens the log of entries.
func (d *storage) openLog() (err error) {
	defer caught(&err)
	files := newSegments(d.path("wal"))
	w, err := wal.Open(d.path("wal"), wal.WithLogger(d.lib), wal.WithMetaStore(d.rec),
		wal.WithSegmentSize(d.opt.SegmentBytes), wal.WithSegmentFiler(files))
	if err != nil {
		return err
	}
	// rotate would delete a file that seems empty, before check has seen it.
	if files.full && (files.last > 0 || !d.hidesOlderWrites(0)) {
		if err := errors.Join(w.Close(), d.rotate(files)); err != nil {
			return err
		}
		return d.openLog()
	}
	d.w = w
	return nil
}

// caught turns a panic into an error: the library trusts the files that it reads.
func caught(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("%w: %v", wal.ErrCorrupt, p)
	}
}

// read and write run f with the open log. The library accepts no more writes after it has failed to begin a file, for example
// on a full disk, and takes a failed seal for done. So after any failure the log is opened again, as soon as the disk has space.
func (d *storage) read(f func(*wal.WAL) error) error {
	d.mu.RLock()
	defer d.mu.RUnlock()
	return f(d.w)
}

func (d *storage) write(f func(*wal.WAL) error) error {
	d.mu.RLock()
	failed := d.failed
	d.mu.RUnlock()
	if failed {
		if err := d.reopen(); err != nil {
			return err
		}
	}
	err := d.read(f)
	if err == nil {
		return nil
	}
	d.mu.Lock()
	d.failed = true
	d.mu.Unlock()
	return err
}

// reopen opens the log again when the disk has space for a whole segment, so that a write does not fail again half-way.
func (d *storage) reopen() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.failed {
		return nil
	}
	free, _, err := disk.Space(d.opt.Dir)
	if err != nil {
		return fmt.Errorf("raft log: %w", err)
	}
	if free < uint64(d.opt.SegmentBytes)/4 {
		return fmt.Errorf("raft log in %s: %w: %d MiB are free, %d are needed before writing goes on", d.opt.Dir, syscall.ENOSPC, free>>20, d.opt.SegmentBytes>>22)
	}
	if err := d.w.Close(); err != nil {
		return fmt.Errorf("raft log: %w", err)
	}
	if err := d.openLog(); err != nil {
		return fmt.Errorf("open raft log again: %w", err)
	}
	// After a failed fsync the entries can be read from the page cache, but raft was told that they are not stored, and they
	// may never reach the disk.
	if last, err := d.w.LastIndex(); err != nil {
		return fmt.Errorf("raft log: %w", err)
	} else if d.unsynced != 0 {
		if err := d.w.DeleteRange(d.unsynced, last); err != nil {
			return fmt.Errorf("remove the entries of a failed write from the raft log: %w", err)
		}
	}
	d.failed, d.unsynced = false, 0
	d.opt.Logger.Info("raft log opened again after a failed write")
	return nil
}

// failing reports whether the last write to the log has failed.
func (d *storage) failing() bool {
	if d == nil {
		return false
	}
	d.mu.RLock()
	defer d.mu.RUnlock()
	return d.failed
}

// appendFailed hides the entries from first on, until reopen has removed them.
func (d *storage) appendFailed(first uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failed = true; d.unsynced == 0 || first < d.unsynced {
		d.unsynced = first
	}
}

// FirstIndex is the oldest entry's index.
func (d *storage) FirstIndex() (i uint64, err error) {
	err = d.read(func(w *wal.WAL) error { i, err = w.FirstIndex(); return err })
	return i, err
}

// LastIndex is the newest entry's index.
func (d *storage) LastIndex() (i uint64, err error) {
	err = d.read(func(w *wal.WAL) error {
		if i, err = w.LastIndex(); d.unsynced != 0 {
			i = min(i, d.unsynced-1)
		}
		return err
	})
	return i, err
}

// GetLog reads an entry.
func (d *storage) GetLog(index uint64, into *raft.Log) error {
	err := d.getLog(index, into)
	if err == nil || errors.Is(err, raft.ErrLogNotFound) || errors.Is(err, wal.ErrClosed) {
		return err
	}
	d.opt.Fatal(fmt.Errorf("%w: this server ends; its next start says what can be done", d.gap(index, err)))
	return err
}

var errSum = errors.New("its checksum does not match")

func (d *storage) getLog(index uint64, into *raft.Log) (err error) {
	defer caught(&err)
	err = d.read(func(w *wal.WAL) error {
		if d.unsynced != 0 && index >= d.unsynced {
			return raft.ErrLogNotFound
		}
		return w.GetLog(index, into)
	})
	if err != nil {
		return err
	}
	sum := into.Extensions
	into.Extensions = nil
	if into.Index != index {
		return fmt.Errorf("%w: entry %d is in its place", wal.ErrCorrupt, into.Index)
	}
	if string(sum) == string(checksum(into)) {
		return nil
	}
	if f, _ := d.rec.now(); len(sum) == 0 && (f.SumsFrom == 0 || index < f.SumsFrom) {
		return nil // written by an older version
	}
	return errSum
}

// checksum is stored with an entry, in the field that raft leaves free for this.
func checksum(l *raft.Log) []byte {
	var head [32]byte
	binary.LittleEndian.PutUint64(head[:], l.Index)
	binary.LittleEndian.PutUint64(head[8:], l.Term)
	binary.LittleEndian.PutUint64(head[16:], uint64(l.AppendedAt.UnixNano()))
	head[24] = byte(l.Type)
	sum := crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, l.Data)
	return binary.LittleEndian.AppendUint32(nil, sum)
}

// StoreLog appends an entry.
func (d *storage) StoreLog(e *raft.Log) error { return d.StoreLogs([]*raft.Log{e}) }

// StoreLogs appends entries. They are on the disk when it returns.
func (d *storage) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	if err := d.dropSuperseded(entries[0].Index); err != nil {
		d.written.Fire()
		return err
	}
	own, summed := make([]raft.Log, len(entries)), make([]*raft.Log, len(entries))
	for i, e := range entries {
		own[i] = *e // raft reads its own copy meanwhile
		own[i].Extensions = checksum(e)
		summed[i] = &own[i]
	}
	disk.SimulateSync(d.opt.Dir)
	err := d.write(func(w *wal.WAL) error { return w.StoreLogs(summed) })
	d.written.Fire()
	for _, e := range entries {
		if err == nil && e.Type == raft.LogConfiguration {
			err = d.configured(raft.DecodeConfiguration(e.Data), Position{e.Term, e.Index})
		}
	}
	if err != nil {
		d.appendFailed(entries[0].Index)
		return err
	}
	last := entries[len(entries)-1]
	d.reachedTo(Position{last.Term, last.Index})
	return nil
}

// dropSuperseded removes a log that a snapshot has replaced, before next follows that snapshot. Raft tries that only once.
func (d *storage) dropSuperseded(next uint64) error {
	snap := d.snaps.newest.Load()
	if snap == nil || next != snap.Index+1 {
		return nil
	}
	first, last, err := d.ends()
	if err != nil || last == 0 || !d.superseded(*snap, first, last) {
		return nil // the write finds out what is wrong
	}
	return d.DeleteRange(first, last)
}

// DeleteRange removes entries at one end of the log. Entries that it removes at the newer end were not committed, or are in a
// snapshot.
func (d *storage) DeleteRange(low, high uint64) error {
	first, last, err := d.ends()
	if err != nil {
		return err
	}
	switch {
	case high < last: // the end stays
	case low > first:
		err = d.truncated(low)
	default:
		err = d.emptied()
	}
	if err != nil {
		return err
	}
	return d.write(func(w *wal.WAL) error { return w.DeleteRange(low, high) })
}

// truncated records that the entries from first on are about to be removed.
func (d *storage) truncated(first uint64) error {
	if f, _ := d.rec.now(); f.Partner != nil && f.Partner.Since.Index >= first {
		if err := d.rec.change(func(f *facts) { f.Partner = nil }); err != nil {
			return err
		}
	}
	return d.rec.cut(d.positionOf(first - 1))
}

// emptied records that the newest snapshot replaces the whole log. A leader may send a snapshot that ends before the log did.
// The rest is then missing until the leader has sent it too.
func (d *storage) emptied() error {
	all, err := d.snaps.List()
	if err != nil || len(all) == 0 {
		return err
	}
	snap := Position{all[0].Term, all[0].Index}
	_, r := d.rec.now()
	if r.last == snap {
		return nil
	}
	if snap.Before(r.last) && d.missing().Before(r.last) { // during a refill it lacks more than that
		if err := d.rec.change(func(f *facts) { f.Missing = r.last }); err != nil {
			return err
		}
	}
	return d.rec.cut(snap)
}

// positionOf returns the position of an entry of the log, or of the end of the snapshot before the log.
func (d *storage) positionOf(index uint64) Position {
	var e raft.Log
	if d.getLog(index, &e) == nil {
		return Position{e.Term, index}
	}
	all, _ := d.snaps.List()
	for _, s := range all {
		if s.Index == index {
			return Position{s.Term, index}
		}
	}
	return Position{0, index}
}

// IsMonotonic: entries have no gaps.
func (d *storage) IsMonotonic() bool { return true }
