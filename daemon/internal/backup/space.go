package backup

import (
	"fmt"
	"io"
	"log/slog"
	"math"
	"syscall"
)

// minFree is the space of two segments of raft's log, which is usually on the same disk.
const minFree = 128 << 20

// boundedWriter writes a new backup. It keeps all of a server's backups within half of the space that the disk would have
// without them, and leaves minFree. For that it removes spare backups, but never the newest of a cluster.
type boundedWriter struct {
	file  io.Writer
	shelf *shelf
	space func(dir string) (free, total uint64, err error)
	log   *slog.Logger

	measured bool
	room     int64 // bytes that may still be written; negative if the backups have too much already
}

func (w *boundedWriter) Write(p []byte) (int, error) {
	if !w.measured { // not earlier, so that the temporary copy of the state counts
		if err := w.measure(); err != nil {
			return 0, err
		}
	}
	for w.room < int64(len(p)) {
		if err := w.removeSpare(); err != nil {
			return 0, err
		}
	}
	w.room -= int64(len(p))
	return w.file.Write(p)
}

func (w *boundedWriter) measure() error {
	available, total, err := w.space(w.shelf.dir)
	if w.measured = true; err != nil || total == 0 { // some network file systems report no size
		w.room = math.MaxInt64
		return err
	}
	free := int64(min(available, math.MaxInt64))
	w.room = min((free-w.shelf.used)/2, free-int64(min(minFree, total/10)))
	possible, expected := w.room, int64(1)
	for _, f := range w.shelf.spare {
		possible += f.Size
	}
	if len(w.shelf.own) > 0 {
		expected = w.shelf.own[0].Size
	}
	if possible < expected { // their removal would not help
		w.shelf.spare = nil
	}
	return nil
}

func (w *boundedWriter) removeSpare() error {
	spare := w.shelf.spare
	if len(spare) == 0 {
		return fmt.Errorf("skipped, so that %s does not fill its disk (%w): free some space, or set backup.directory "+
			"to another disk", w.shelf.dir, syscall.ENOSPC)
	}
	oldest := spare[len(spare)-1]
	w.log.Info("removing an old backup early, because its disk is short of space", "file", oldest.Path)
	w.room += oldest.Size
	return w.shelf.remove(oldest)
}
