// Package disk writes small files so that a crash does not damage them, and recognises a full disk.
package disk

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
)

// SimulateSync precedes the fsyncs of raft's entries and votes in dir. Simulations replace it, since their disks take no time.
var SimulateSync = func(dir string) {}

// Full tells whether a write failed because the disk is full or read-only, or the quota is used up. An operator can repair
// that while the agent runs, so the caller should try again later.
func Full(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)
}

// Replace replaces the content of a file, and makes its folder if there is none. After a crash the file has either the old or
// the new content. Only one caller at a time may replace the same file.
func Replace(name string, content []byte, mode fs.FileMode) error {
	dir := filepath.Dir(name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	tmp := name + ".tmp" // one name for all attempts, so that crashes do not leave many files
	f, err := os.OpenFile(tmp, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return Commit(f, name, err)
}

// Commit closes a temporary file and durably renames it to name. After an error, also writeErr
// from filling the file, it removes the file instead.
func Commit(tmp *os.File, name string, writeErr error) error {
	err := writeErr
	if err == nil {
		err = tmp.Sync()
	}
	if err = cmp.Or(err, tmp.Close()); err == nil {
		err = os.Rename(tmp.Name(), name)
	}
	if err != nil {
		_ = os.Remove(tmp.Name()) // the disk may be full
		return err
	}
	return SyncDir(filepath.Dir(name))
}

// Space is how many bytes this user can still write to the disk of dir, and the size of that disk.
func Space(dir string) (free, total uint64, err error) {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		return 0, 0, err
	}
	return uint64(fs.Bsize) * fs.Bavail, uint64(fs.Bsize) * fs.Blocks, nil
}

// Sync waits until what was written to a file is on the disk.
func Sync(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Sync()
}

// SyncDir returns when the names in a folder are on disk.
func SyncDir(dir string) error { return Sync(dir) }

// Special reports whether name exists and is no regular file, as with /dev/null, or is a link to an open file of the
// process, as /dev/stdout is. Other programs need such a name, so it must not be renamed, replaced or removed.
func Special(name string) bool {
	if runtime.GOOS == "darwin" && strings.HasPrefix(name, "/dev/") { // there /dev/fd/1 looks like the open file itself
		return true
	}
	if target, err := os.Readlink(name); err == nil && strings.HasPrefix(target, "/proc/") {
		return true
	}
	info, err := os.Stat(name)
	return err == nil && !info.Mode().IsRegular()
}
