package consensus

import (
	"errors"
	"io/fs"
	"os"
	"syscall"

	"github.com/hashicorp/raft-wal/types"

	"berth/internal/datadir/disk"
)

// A server on a read-only disk starts from its files, and behaves as one whose disk fails later: it
// answers from what it has, and takes part again as soon as it can write.

// readOnly reports whether a file exists and may be read, but not written.
func readOnly(err error) bool { return errors.Is(err, syscall.EROFS) }

// lateFile is a file that is opened for writing as soon as that is possible. It is for one goroutine
// at a time.
type lateFile struct {
	*os.File
	writable bool
}

func openLate(name string) (*lateFile, error) {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if !readOnly(err) {
		return &lateFile{f, true}, err
	}
	f, err = os.Open(name)
	return &lateFile{f, false}, err
}

// WriteAt writes to the file.
func (f *lateFile) WriteAt(b []byte, at int64) (int, error) {
	if !f.writable {
		again, err := os.OpenFile(f.Name(), os.O_RDWR, 0)
		if err != nil {
			return 0, err
		}
		_ = f.File.Close() // it was only read
		f.File, f.writable = again, true
	}
	return f.File.WriteAt(b, at)
}

// readableFS lets raft-wal open its last segment on a read-only disk. The first write then fails, and
// the log is opened again before the next one.
type readableFS struct{ types.VFS }

// OpenWriter opens a segment that exists.
func (v readableFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	w, err := v.VFS.OpenWriter(dir, name)
	if !readOnly(err) {
		return w, err
	}
	r, openErr := v.OpenReader(dir, name)
	return unwritable{r, err}, openErr
}

type unwritable struct {
	types.ReadableFile
	err error
}

func (u unwritable) WriteAt([]byte, int64) (int, error) { return 0, u.err }
func (u unwritable) Sync() error                        { return u.err }

// notDamage reports whether an error is about the disk or the permissions, and not about the content of a file.
func notDamage(err error) bool {
	return disk.Full(err) || errors.Is(err, fs.ErrPermission)
}

// ReadOnly reports whether the data directory is on a read-only file system.
func (l *Log) ReadOnly() bool {
	const writable = 2 // W_OK in access(2)
	return l.disk != nil && readOnly(syscall.Access(l.opt.Dir, writable))
}

// Unwritable reports whether the disk is read-only, or too full for the log. It looks at the disk and not only at the last
// write, because a server without a quorum attempts no further one.
func (l *Log) Unwritable() bool {
	if l.disk == nil {
		return false
	}
	free, total, err := disk.Space(l.opt.Dir)
	return l.ReadOnly() || err == nil && total > 0 && (free == 0 || free < uint64(l.disk.opt.SegmentBytes) && l.disk.failing())
}
