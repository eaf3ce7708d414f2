// Package hostfile reads, compares and replaces a host's configuration files, so that they can be restored exactly.
package hostfile

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"berth/internal/datadir/disk"
)

// Kinds of entries.
const (
	Absent  = "absent"
	Plain   = "file"
	Symlink = "symlink"
)

// Entry is the state of a path: a plain file, a symbolic link, or nothing.
type Entry struct {
	Kind   string      `json:"kind"`
	Target string      `json:"target,omitempty"` // of a symbolic link
	Data   []byte      `json:"data,omitempty"`   // of a plain file
	Mode   fs.FileMode `json:"mode,omitempty"`
	UID    int         `json:"uid"`
	GID    int         `json:"gid"`
}

// Read returns what is at path. The content belongs to the owner and the mode, even if somebody replaces the file meanwhile.
func Read(path string) (Entry, error) { return ReadUpTo(path, maxEntry) }

// ReadUpTo is Read for a file of at most limit bytes.
func ReadUpTo(path string, limit int64) (Entry, error) {
	st, err := os.Lstat(path)
	var f *os.File
	if err == nil && st.Mode().IsRegular() {
		if f, err = os.OpenFile(path, os.O_RDONLY|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0); err == nil {
			defer func() { _ = f.Close() }() // it was only read
			st, err = f.Stat()
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return Entry{Kind: Absent}, nil
	}
	if err != nil {
		return Entry{}, err
	}
	e := Entry{Kind: Plain, Mode: st.Mode().Perm()}
	if sys, ok := st.Sys().(*syscall.Stat_t); ok {
		e.UID, e.GID = int(sys.Uid), int(sys.Gid)
	}
	switch {
	case st.Mode()&fs.ModeSymlink != 0:
		e.Kind = Symlink
		e.Target, err = os.Readlink(path)
	case st.Mode().IsRegular():
		if st.Size() > limit {
			return Entry{}, fmt.Errorf("%s has %d bytes, more than any such file needs", path, st.Size())
		}
		e.Data, err = io.ReadAll(io.LimitReader(f, limit))
	default:
		return Entry{}, fmt.Errorf("%s is neither a file nor a symbolic link", path)
	}
	return e, err
}

// maxEntry is the size of the largest file that can be changed and restored.
const maxEntry = 1 << 20

// Same ignores mode and owner.
func (e Entry) Same(other Entry) bool {
	return e.Kind == other.Kind && e.Target == other.Target && bytes.Equal(e.Data, other.Data)
}

// Put makes path what e says, by a rename, or in place when path is a mount point.
func (e Entry) Put(path string) error {
	switch e.Kind {
	case Absent:
		err := os.Remove(path)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return explain(path, err)
	case Symlink:
		tmp := tempName(path)
		if err := os.Symlink(e.Target, tmp); err != nil {
			return explain(path, err)
		}
		if err := os.Rename(tmp, path); err != nil {
			os.Remove(tmp)
			return explain(path, err)
		}
		return disk.SyncDir(filepath.Dir(path))
	}
	err := e.replace(path, path)
	if mounted(err) {
		err = e.overwrite(path)
	}
	return explain(path, err)
}

// mounted tells whether a rename failed because the path or its directory is a mount point.
func mounted(err error) bool {
	return errors.Is(err, syscall.EBUSY) || errors.Is(err, syscall.EXDEV) || errors.Is(err, syscall.EROFS)
}

func tempName(path string) string {
	return filepath.Join(filepath.Dir(path), fmt.Sprintf(".%s.berth-%d", filepath.Base(path), os.Getpid()))
}

// replace writes a new file beside path and renames it to path. It gets the SELinux label of the file labelled.
func (e Entry) replace(path, labelled string) error {
	tmp := tempName(path)
	os.Remove(tmp)
	f, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, e.Mode)
	if err != nil {
		return err
	}
	_, err = f.Write(e.Data)
	err = cmp.Or(err, f.Chmod(e.Mode))
	if os.Geteuid() == 0 {
		err = cmp.Or(err, f.Chown(e.UID, e.GID))
	}
	copyLabel(labelled, f)
	return disk.Commit(f, path, err)
}

// copyLabel gives f the SELinux label of the file that it replaces, if there is one.
func copyLabel(path string, f *os.File) {
	const name = "security.selinux"
	var buf [256]byte
	if n, err := unix.Lgetxattr(path, name, buf[:]); err == nil {
		_ = unix.Fsetxattr(int(f.Fd()), name, buf[:n], 0)
	}
}

// overwrite writes into the existing file. It truncates the file last, so that a full disk does not leave it empty.
func (e Entry) overwrite(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if _, err = f.Write(e.Data); err == nil {
		err = f.Truncate(int64(len(e.Data)))
	}
	return cmp.Or(err, f.Sync(), f.Close())
}

// explain adds the remedy to an error of writing.
func explain(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w: the file system is read-only; remount it, or use --mode print and do it by hand", err)
	case errors.Is(err, syscall.EPERM):
		return fmt.Errorf("%w: the file may be immutable; see lsattr %s", err, path)
	case errors.Is(err, syscall.EBUSY):
		return fmt.Errorf("%w: %s is mounted from elsewhere; change it there", err, path)
	}
	return err
}

// CheckWritable tells whether path could be written. It changes nothing.
func CheckWritable(path string) error {
	dir := filepath.Dir(path)
	for {
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || dir == "/" || dir == "." {
			break
		}
		dir = filepath.Dir(dir)
	}
	err := unix.Access(dir, unix.W_OK)
	if err == nil {
		return nil
	}
	if unix.Access(path, unix.W_OK) == nil {
		return nil // written in place
	}
	return explain(path, fmt.Errorf("cannot write %s: %w", path, err))
}

func Hash(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

func IsDir(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.IsDir()
}

const (
	ModeFile   fs.FileMode = 0o644
	ModeScript fs.FileMode = 0o755
)
