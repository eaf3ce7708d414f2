// Package hostfs writes the files and directories of `berth init`, with the owner and mode that the agent needs.
package hostfs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path"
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
	if err := step("mkdir", dir, func() error { return os.Mkdir(dir, mode) }); err != nil {
		return false, err
	}
	f, err := os.OpenFile(dir, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return true, err
	}
	defer func() { _ = f.Close() }()
	return true, errors.Join(o.give(f, uid), f.Chmod(mode)) // whatever the umask is
}

// WriteConfig replaces a file that root writes and the agent reads.
func (o Owner) WriteConfig(path, text string) error {
	root, err := OpenRoot(filepath.Dir(path))
	if err != nil {
		return err
	}
	mode, uid := fs.FileMode(0o640), 0
	if o.GID == 0 || os.Geteuid() != 0 { // no group of its own: only the agent's user reads it
		mode, uid = 0o600, o.UID
	}
	return errors.Join(o.replace(root, filepath.Base(path), []byte(text), uid, mode), root.Close())
}

// Create writes a file that only o reads.
func (o Owner) Create(root Root, name string, content []byte) error {
	return o.replace(root, name, content, o.UID, 0o600)
}

// replace writes through a hidden file, so that the agent never sees a part of the content or the wrong owner. That file
// has one name for all attempts, so that the next run removes what a killed one has left.
func (o Owner) replace(root Root, name string, content []byte, uid int, mode fs.FileMode) error {
	hidden := path.Join(path.Dir(name), ".init-"+path.Base(name))
	err := root.step("write", hidden, func() error {
		_ = root.Root.Remove(hidden) // if it stays, the next call fails
		f, err := root.OpenFile(hidden, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return err
		}
		_, err = f.Write(content)
		return errors.Join(err, o.give(f, uid), f.Chmod(mode), f.Sync(), f.Close())
	})
	if err == nil {
		err = root.Rename(hidden, name)
	}
	if err != nil {
		_ = root.Remove(hidden) // the disk may be full
		return err
	}
	return disk.SyncDir(filepath.Join(root.Name(), path.Dir(name)))
}

// StageDir is the one name of Stage's directory, so that the next run finds the keys of a killed one.
const StageDir = ".init-stage"

// Stage returns the files that fill writes into a temporary directory below parent. It is for code that takes a path,
// because root follows none that the agent's user controls.
func Stage(parent string, fill func(dir string) error) (map[string][]byte, error) {
	dir := filepath.Join(parent, StageDir)
	if err := step("mkdir", dir, func() error { return cmp.Or(os.RemoveAll(dir), os.Mkdir(dir, 0o700)) }); err != nil {
		return nil, err
	}
	defer func() { _ = RemoveAll(dir) }() // only its owner can read it
	if err := step("fill", dir, func() error { return fill(dir) }); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for _, entry := range entries {
		if files[entry.Name()], err = os.ReadFile(filepath.Join(dir, entry.Name())); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// RefuseFullDisk tries a write. Every recovery needs one, and on a full disk an agent may lack the socket at which to say so.
func RefuseFullDisk(dir string) error {
	f, err := os.CreateTemp(dir, ".probe-")
	if err == nil {
		_, err = f.Write(make([]byte, 4096))
		err = errors.Join(err, f.Close(), os.Remove(f.Name()))
	}
	if !disk.Full(err) {
		return nil
	}
	return fmt.Errorf("the disk is full or read-only at %s: free some space or mount it for writing, and the agent continues by itself", dir)
}

// Before precedes each change of a file, and an error from it takes the change's place. Tests replace it, to fail or
// end a run at each step in turn, so the other packages of hostinit change files only through this one.
var Before = func(verb, path string) error { return nil }

// step makes a change unless Before objects. The functions below are those of package os, as steps.
func step(verb, path string, change func() error) error {
	if err := Before(verb, path); err != nil {
		return err
	}
	return change()
}

func Remove(path string) error { return step("remove", path, func() error { return os.Remove(path) }) }

func RemoveAll(path string) error {
	return step("remove", path, func() error { return os.RemoveAll(path) })
}

func Symlink(target, link string) error {
	return step("link", link, func() error { return os.Symlink(target, link) })
}

// Root is a directory in which another user can write, so that no path may lead out of it.
type Root struct{ *os.Root }

func OpenRoot(dir string) (Root, error) {
	root, err := os.OpenRoot(dir)
	return Root{root}, err
}

func (r Root) step(verb, name string, change func() error) error {
	return step(verb, filepath.Join(r.Name(), name), change)
}

func (r Root) MkdirAll(name string, mode fs.FileMode) error {
	if info, err := r.Stat(name); err == nil && info.IsDir() {
		return nil
	}
	return r.step("mkdir", name, func() error { return r.Root.MkdirAll(name, mode) })
}

func (r Root) Rename(from, to string) error {
	return r.step("rename to", to, func() error { return r.Root.Rename(from, to) })
}

func (r Root) Remove(name string) error {
	return r.step("remove", name, func() error { return r.Root.Remove(name) })
}

func (r Root) RemoveAll(name string) error {
	return r.step("remove", name, func() error { return r.Root.RemoveAll(name) })
}
