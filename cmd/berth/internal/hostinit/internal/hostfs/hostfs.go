// Package hostfs writes the files and directories of `berth init`, with the owner and mode that the agent needs.
package hostfs

import (
	"errors"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"berth/internal/datadir/disk"
)

// Owner is the user and group of the agent.
type Owner struct{ UID, GID int }

// Self is the user of this process.
var Self = Owner{os.Geteuid(), os.Getegid()}

// FindOwner takes the owner of the data directory, else the package's user, else this process's.
func FindOwner(dataDir, confDir string) Owner {
	o := Self
	var data, conf syscall.Stat_t
	if syscall.Stat(dataDir, &data) == nil {
		o = Owner{int(data.Uid), int(data.Gid)}
	} else if u, err := user.Lookup("berth"); err == nil && o.UID == 0 {
		o.UID, _ = strconv.Atoi(u.Uid) // numbers on Linux
		o.GID, _ = strconv.Atoi(u.Gid)
	}
	if o.GID == 0 && syscall.Stat(confDir, &conf) == nil {
		o.GID = int(conf.Gid)
	}
	return o
}

// give hands a file to uid and the agent's group. Without root, files are the agent's already.
func (o Owner) give(f *os.File, uid int) error {
	if os.Geteuid() != 0 {
		return nil
	}
	return f.Chown(uid, o.GID)
}

// Mkdir creates a directory that is missing, and reports whether it has.
func (o Owner) Mkdir(dir string, uid int, mode fs.FileMode) (made bool, err error) {
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return false, err
	}
	if err := os.Mkdir(dir, mode); err != nil {
		return false, err
	}
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return true, err
	}
	defer func() { _ = f.Close() }()
	return true, errors.Join(o.give(f, uid), f.Chmod(mode)) // whatever the umask is
}

// WriteConfig replaces a file that root writes and the agent reads. The agent skips the hidden
// temporary file, and never sees a part of the text or the wrong owner.
func (o Owner) WriteConfig(path, text string) error {
	f, err := os.CreateTemp(filepath.Dir(path), ".init-")
	if err != nil {
		return err
	}
	mode := fs.FileMode(0o640)
	uid := 0
	if o.GID == 0 || os.Geteuid() != 0 { // no group of its own: only the agent's user reads it
		mode, uid = 0o600, o.UID
	}
	_, err = f.WriteString(text)
	return disk.Commit(f, path, errors.Join(err, o.give(f, uid), f.Chmod(mode)))
}

// Create writes a new file that only o reads.
func (o Owner) Create(root *os.Root, name string, content []byte) error {
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, o.give(f, o.UID), f.Sync(), f.Close(), disk.SyncDir(filepath.Dir(f.Name())))
}
